package io.floatvalve.internal.consume;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerLimits;
import io.floatvalve.internal.spi.CrashCounter;
import io.floatvalve.internal.spi.Observation;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.ReceiveListener;
import io.floatvalve.internal.spi.ReceiveSession;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.internal.spi.RepublishListener;
import io.floatvalve.internal.spi.Traits;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Simulates a broker with one queue, and the client library. The client library prefetches
 * messages, and calls listeners on a separate thread.
 */
public final class FakeConsumeBroker implements Broker {
  private final ExecutorService client =
      Executors.newSingleThreadExecutor(
          task -> {
            Thread thread = new Thread(task, "fake-client");
            thread.setDaemon(true);
            return thread;
          });

  // The fields below are guarded by the lock of this object.
  private final TreeMap<Integer, Stored> backlog = new TreeMap<>();
  final List<FakeChannel> channels = new ArrayList<>();
  final List<Integer> acked = new ArrayList<>();
  final List<Integer> requeued = new ArrayList<>();
  final List<Sent> copies = new ArrayList<>();
  final List<String> protocolErrors = new ArrayList<>();
  @Nullable BrokerException refusal;
  @Nullable String copyFailure;
  boolean copiesUnconfirmed;
  boolean storesCopies = true;
  boolean identifiesMessages = true;
  boolean countsDeliveries = true;
  long publisherClockAheadMillis;
  int attemptsHeader;

  /** If true, the broker refuses each copy with additional headers, because it is too large. */
  boolean copiesTooLarge;

  /** If true, the broker refuses each retry, as it does when the retry queue is full. */
  volatile boolean refusesRetries;

  volatile boolean mayDeleteRetries;
  volatile @Nullable String refusalHeader;

  /** If true, a pause ends the deliveries, as it does if the queue has other consumers. */
  volatile boolean unsubscribesInPause;

  /** If set, consumers of the topic "silent" open only after this latch is released. */
  volatile @Nullable CountDownLatch openingBlocked;

  /** How many further calls of {@link ReceiveLink#setPrefetch} throw an error. */
  int failingPrefetchCalls;

  Duration resizeEvery = Duration.ZERO;
  volatile Duration consumerTimeout = Duration.ofMinutes(30);

  /** If true, the timer of the consumer does not see that messages are waiting. */
  volatile boolean hideWaitingFromTimer;

  /** The crash counters, by the id of their message. */
  final Map<Integer, Integer> crashes = new ConcurrentHashMap<>();

  final AtomicInteger countedCalls = new AtomicInteger();

  private int nextId;

  private volatile @Nullable CountDownLatch timersResumed;
  private final CountDownLatch timersPaused = new CountDownLatch(1);

  /**
   * A copy that a consumer has sent as a retry or a dead letter. {@code id} is the id of the
   * original message.
   */
  record Sent(int id, RepublishDetails copy, RepublishListener done) {}

  @Override
  public String describe() {
    return "a simulated broker";
  }

  @Override
  public PublishLink openPublish(PublishRequest request, PublishLink.Listener listener) {
    throw new UnsupportedOperationException();
  }

  @Override
  public ReceiveSession newReceiveSession() {
    return new ReceiveSession() {
      @Override
      public ReceiveLink open(ReceiveRequest request, ReceiveListener listener) {
        return openReceive(request, listener);
      }

      @Override
      public CrashCounter raiseCrashCounter(Received message, int ceiling) {
        countedCalls.incrementAndGet();
        Integer id = (Integer) message.nativeMessage();
        int earlier = crashes.getOrDefault(id, 0);
        if (earlier >= ceiling) {
          return new FakeCounter(CompletableFuture.completedFuture(earlier), () -> {});
        }
        crashes.put(id, earlier + 1);
        return new FakeCounter(
            CompletableFuture.completedFuture(earlier), () -> crashes.remove(id));
      }
    };
  }

  private record FakeCounter(CompletableFuture<Integer> earlierCrashes, Runnable onReset)
      implements CrashCounter {
    @Override
    public CompletableFuture<?> reset() {
      return CompletableFuture.runAsync(onReset, Runnable::run);
    }
  }

  synchronized void setEarlierDeliveries(int count) {
    backlog.values().forEach(each -> each.deliveries = count);
  }

  private ReceiveLink openReceive(ReceiveRequest request, ReceiveListener listener) {
    CountDownLatch latch = openingBlocked;
    if (latch != null && request.addresses().get(0).name().equals("silent")) {
      try {
        latch.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
    synchronized (this) {
      if (refusal != null) {
        throw refusal;
      }
      FakeChannel channel = new FakeChannel(listener);
      channels.add(channel);
      return channel;
    }
  }

  /**
   * Redelivers the first messages, including acknowledged ones, as Pulsar does after a cursor
   * reset.
   */
  void redeliverFromStart(int count, int bytes) {
    synchronized (this) {
      for (int id = 0; id < count; id++) {
        Stored stored = new Stored(id, new byte[bytes], null);
        stored.deliveries = 2;
        backlog.put(id, stored);
      }
    }
    deliverWaitingMessages();
  }

  @Override
  public void close(Duration timeout) {
    client.shutdown();
  }

  /** Adds messages with consecutive ids. {@code keyOf} returns the key for an id, or null. */
  void publish(int count, int bytes, IntFunction<@Nullable String> keyOf) {
    synchronized (this) {
      for (int i = 0; i < count; i++) {
        int id = nextId++;
        backlog.put(id, new Stored(id, new byte[bytes], keyOf.apply(id)));
      }
    }
    deliverWaitingMessages();
  }

  /** Adds messages without a key. */
  public void publish(int count) {
    publish(count, 100, id -> null);
  }

  /**
   * Pauses the timers of all consumers until {@link #resumeTimers} is called. This takes up to a
   * second.
   */
  void pauseTimers() throws InterruptedException {
    timersResumed = new CountDownLatch(1);
    timersPaused.await();
  }

  void resumeTimers() {
    CountDownLatch until = timersResumed;
    if (until != null) {
      until.countDown();
    }
  }

  private void waitWhileTimersArePaused() {
    CountDownLatch until = timersResumed;
    if (until != null && Thread.currentThread().getName().equals("floatvalve-consumers")) {
      timersPaused.countDown();
      try {
        until.await();
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
      }
    }
  }

  synchronized FakeChannel channel() {
    return channels.get(channels.size() - 1);
  }

  synchronized int backlog() {
    return backlog.size();
  }

  synchronized List<Integer> acked() {
    return List.copyOf(acked);
  }

  synchronized List<Integer> requeued() {
    return List.copyOf(requeued);
  }

  synchronized List<Sent> copies() {
    return List.copyOf(copies);
  }

  synchronized List<String> protocolErrors() {
    return List.copyOf(protocolErrors);
  }

  private synchronized void deliverWaitingMessages() {
    boolean progress = true;
    while (progress && !backlog.isEmpty()) {
      progress = false;
      for (FakeChannel each : channels) {
        Map.Entry<Integer, Stored> first = backlog.firstEntry();
        if (first != null && each.canReceive()) {
          backlog.remove(first.getKey());
          each.deliverToThisConsumer(first.getValue());
          progress = true;
        }
      }
    }
  }

  /** A message in the queue. */
  private static final class Stored {
    private final int id;
    private final byte[] payload;
    private final @Nullable String key;
    private int deliveries;

    private Stored(int id, byte[] payload, @Nullable String key) {
      this.id = id;
      this.payload = payload;
      this.key = key;
    }
  }

  /** One consumer of the queue. */
  final class FakeChannel implements ReceiveLink, BrokerLimits {
    volatile long unreadable;
    private final ReceiveListener listener;
    private final ArrayDeque<FakeReceived> waiting = new ArrayDeque<>();
    private final TreeMap<Integer, Stored> unacked = new TreeMap<>();
    private int prefetch;
    private int unackedLimit = Integer.MAX_VALUE;
    private boolean notifiesNextMessage = true;
    private boolean wasDisconnected;
    private boolean closed;
    private boolean stopped;
    private boolean paused;
    private long waitingBytes;
    private long received;
    private int requeueCalls;
    int maxWaiting;
    private final List<Integer> prefetchChanges = new ArrayList<>();
    boolean flushed;
    volatile int lostAcknowledgements;

    private FakeChannel(ReceiveListener listener) {
      this.listener = listener;
    }

    int unacknowledged() {
      synchronized (FakeConsumeBroker.this) {
        return unacked.size();
      }
    }

    List<Integer> prefetchChanges() {
      synchronized (FakeConsumeBroker.this) {
        return List.copyOf(prefetchChanges);
      }
    }

    boolean isPaused() {
      synchronized (FakeConsumeBroker.this) {
        return paused;
      }
    }

    /** Returns how often the consumer's timer has tried to requeue the waiting messages. */
    int requeueCalls() {
      synchronized (FakeConsumeBroker.this) {
        return requeueCalls;
      }
    }

    int unacknowledgedLimit() {
      synchronized (FakeConsumeBroker.this) {
        return unackedLimit;
      }
    }

    private boolean canReceive() {
      return !closed
          && !stopped
          && !hasUnsubscribed()
          && waiting.size() < prefetch
          && unacked.size() < unackedLimit;
    }

    private void deliverToThisConsumer(Stored stored) {
      stored.deliveries++;
      waiting.add(new FakeReceived(stored, wasDisconnected));
      waitingBytes += stored.payload.length;
      received++;
      unacked.put(stored.id, stored);
      maxWaiting = Math.max(maxWaiting, waiting.size());
      if (notifiesNextMessage) {
        notifiesNextMessage = false;
        client.execute(listener::messageAvailable);
      }
    }

    @Override
    public Traits traits() {
      synchronized (FakeConsumeBroker.this) {
        return new Traits(
            true, resizeEvery, 0, true, storesCopies, "", Duration.ofDays(1), true, false);
      }
    }

    @Override
    public void setPrefetch(int prefetch, int polled) {
      synchronized (FakeConsumeBroker.this) {
        if (prefetch < 1 || polled < 0) {
          protocolErrors.add("invalid call: prefetch(" + prefetch + ", " + polled + ")");
        }
        if (failingPrefetchCalls > 0) {
          failingPrefetchCalls--;
          throw new OutOfMemoryError("unable to create native thread");
        }
        this.prefetch = Math.max(1, prefetch - polled);
        if (prefetchChanges.isEmpty()
            || prefetchChanges.get(prefetchChanges.size() - 1) != prefetch) {
          prefetchChanges.add(prefetch);
        }
      }
      deliverWaitingMessages();
    }

    @Override
    public void limitUnacknowledged(int messages) {
      synchronized (FakeConsumeBroker.this) {
        unackedLimit = messages;
      }
      deliverWaitingMessages();
    }

    @Override
    public BrokerLimits limits() {
      return this;
    }

    @Override
    public @Nullable Received poll() {
      FakeReceived next;
      synchronized (FakeConsumeBroker.this) {
        next = waiting.poll();
        if (next == null) {
          notifiesNextMessage = true;
          return null;
        }
        waitingBytes -= next.size();
        if (waiting.size() < prefetch / 2 + 1) {
          deliverWaitingMessages();
        }
      }
      return next;
    }

    @Override
    public int waiting() {
      synchronized (FakeConsumeBroker.this) {
        return waiting.size();
      }
    }

    @Override
    public Observation observe() {
      waitWhileTimersArePaused();
      synchronized (FakeConsumeBroker.this) {
        return new Observation(
            !closed,
            prefetch,
            hideWaitingFromTimer ? 0 : waiting.size(),
            waitingBytes,
            prefetch - waiting.size(),
            0,
            received,
            unreadable,
            -1);
      }
    }

    @Override
    public boolean ack(Received message) {
      synchronized (FakeConsumeBroker.this) {
        FakeReceived received = (FakeReceived) message;
        if (closed) {
          return false;
        }
        unacked.remove(received.stored.id);
        backlog.remove(received.stored.id);
        acked.add(received.stored.id);
        if (unackedLimit != Integer.MAX_VALUE) {
          client.execute(FakeConsumeBroker.this::deliverWaitingMessages);
        }
        return true;
      }
    }

    @Override
    public void requeue(List<Received> messages) {
      synchronized (FakeConsumeBroker.this) {
        for (Received each : messages) {
          requeue(((FakeReceived) each).stored);
        }
      }
      deliverWaitingMessages();
    }

    private void requeue(Stored stored) {
      unacked.remove(stored.id);
      requeued.add(stored.id);
      backlog.put(stored.id, stored);
    }

    @Override
    public void setPaused(boolean pause) {
      synchronized (FakeConsumeBroker.this) {
        paused = pause;
      }
      deliverWaitingMessages();
    }

    @Override
    public boolean hasUnsubscribed() {
      return unsubscribesInPause && isPaused();
    }

    @Override
    public boolean mayDeleteRetries() {
      return mayDeleteRetries;
    }

    /** Like RabbitMQ's adapter for the only consumer, this one keeps its messages in a pause. */
    @Override
    public int requeueWaiting(int keep) {
      int count = 0;
      synchronized (FakeConsumeBroker.this) {
        requeueCalls++;
        while (waiting.size() > keep && (stopped || !paused)) {
          FakeReceived last = waiting.removeLast();
          waitingBytes -= last.size();
          requeue(last.stored);
          count++;
        }
      }
      deliverWaitingMessages();
      return count;
    }

    @Override
    public void republish(Received original, RepublishDetails copy, RepublishListener done) {
      String failure;
      synchronized (FakeConsumeBroker.this) {
        copies.add(new Sent(((FakeReceived) original).stored.id, copy, done));
        failure = copyFailure;
        if (copiesUnconfirmed) {
          return;
        }
        if (refusesRetries && !copy.deadLetter()) {
          client.execute(() -> done.refused("the retry queue is full"));
          return;
        }
        if (copiesTooLarge && copy.headers()) {
          client.execute(() -> done.tooLarge("too large"));
          return;
        }
      }
      client.execute(() -> done.done(failure));
    }

    @Override
    public Duration consumerTimeout() {
      return consumerTimeout;
    }

    @Override
    public int flush(Duration timeout) {
      flushed = true;
      return lostAcknowledgements;
    }

    @Override
    public void stop(Duration timeout) {
      synchronized (FakeConsumeBroker.this) {
        stopped = true;
      }
    }

    @Override
    public void close(Duration timeout) {
      synchronized (FakeConsumeBroker.this) {
        if (!closed) {
          closed = true;
          waiting.clear();
          backlog.putAll(unacked);
          unacked.clear();
        }
      }
      deliverWaitingMessages();
    }

    /** Closes the channel, as after a lost connection. Its messages are redelivered. */
    void loseConnection() {
      close(Duration.ZERO);
      client.execute(() -> listener.lost(true, true, "connection reset"));
    }

    /** Closes the channel with an error that would also occur on a new channel. */
    void closeWithPermanentError() {
      close(Duration.ZERO);
      client.execute(() -> listener.lost(true, false, "refused"));
    }

    /**
     * Interrupts the connection for a moment. The client library reconnects automatically, and the
     * broker redelivers all unacknowledged messages.
     */
    void reconnect() {
      synchronized (FakeConsumeBroker.this) {
        wasDisconnected = true;
        waiting.clear();
        waitingBytes = 0;
        for (Stored each : unacked.values()) {
          backlog.put(each.id, each);
        }
        client.execute(() -> listener.disconnected("connection reset"));
        client.execute(listener::reconnected);
        client.execute(FakeConsumeBroker.this::deliverWaitingMessages);
        notifiesNextMessage = true;
      }
    }

    /** Redelivers an unacknowledged message, as after an ack timeout. */
    void redeliver(int id) {
      synchronized (FakeConsumeBroker.this) {
        Stored stored = unacked.get(id);
        if (stored != null) {
          deliverToThisConsumer(stored);
        }
      }
    }
  }

  private final class FakeReceived implements Received {
    private final Stored stored;
    private final boolean afterReconnect;
    private final int deliveries;
    private final long publishedMillis = System.currentTimeMillis() + publisherClockAheadMillis;
    private final long arrivedNanos = System.nanoTime();

    private FakeReceived(Stored stored, boolean afterReconnect) {
      this.stored = stored;
      this.afterReconnect = afterReconnect;
      this.deliveries = stored.deliveries;
    }

    @Override
    public Message message() {
      return Message.builder(stored.payload)
          .messageId(Integer.toString(stored.id))
          .key(stored.key)
          .build();
    }

    @Override
    public Object nativeMessage() {
      return stored.id;
    }

    @Override
    public int size() {
      return stored.payload.length;
    }

    @Override
    public long arrivedNanos() {
      return arrivedNanos;
    }

    @Override
    public long publishedMillis() {
      return publishedMillis;
    }

    @Override
    public int attempts() {
      return attemptsHeader;
    }

    @Override
    public @Nullable String outageFailure() {
      return refusalHeader;
    }

    @Override
    public int deliveryCount() {
      return countsDeliveries ? deliveries : 0;
    }

    @Override
    public boolean redelivered() {
      return afterReconnect || deliveries > 1;
    }

    @Override
    public @Nullable Object identity() {
      return identifiesMessages ? stored.id : null;
    }

    @Override
    public String describe() {
      return "message " + stored.id;
    }
  }
}
