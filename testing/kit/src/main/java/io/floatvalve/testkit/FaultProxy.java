package io.floatvalve.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * A TCP proxy on 127.0.0.1 that simulates a bad network between a client and a broker. It can
 * delay, throttle, stall, cut and refuse connections at any time. Listeners, called taps, receive a
 * copy of the data.
 *
 * <p>A setting applies to one direction of all open and future connections. By default, the proxy
 * passes on data, the end of a stream (FIN) and a reset (RST) unchanged. Thread-safe. No method
 * waits for the network.
 */
public final class FaultProxy implements AutoCloseable {
  /** The direction in which bytes travel. */
  public enum Direction {
    /** From the client to the broker. */
    TO_BROKER,
    /** From the broker to the client. */
    FROM_BROKER
  }

  /** How a connection is cut. */
  public enum Cut {
    /** The proxy resets both connections, so that reads and writes at both ends fail. */
    RESET,
    /** The proxy closes both connections normally, so that both ends read the end of the stream. */
    END
  }

  /**
   * Receives the data that pass through the proxy, before the proxy writes them. It is called by
   * one thread at a time for each connection and direction. A tap that throws an exception is
   * removed, and {@link FaultProxy#close} throws this exception.
   */
  public interface Tap {
    /**
     * Called with the next bytes of a connection in one direction.
     *
     * @param connection the number of the connection, from 1 in the order they were accepted
     * @param bytes valid until this method returns
     */
    void onBytes(int connection, Direction direction, ByteBuffer bytes);
  }

  static final int SOCKET_BUFFER_BYTES = 64 * 1024;

  private static final int CHUNK_BYTES = 16 * 1024;
  private static final int MAX_BUFFERED_BYTES = 64 * 1024;
  private static final int MAX_DELAYED_BYTES = 32 * 1024 * 1024;
  private static final int CONNECT_MILLIS = 5_000;
  private static final int SLICES_PER_SECOND = 50;

  private final InetSocketAddress target;
  private final int port;
  private final Runnable onClose;
  private final Map<Direction, DirectionSettings> settings = new EnumMap<>(Direction.class);
  private final Set<ProxiedConnection> connections = ConcurrentHashMap.newKeySet();
  // Connections that the proxy has closed, but the client or the broker has not closed yet.
  private final Set<ProxiedConnection> ending = ConcurrentHashMap.newKeySet();
  private final List<Tap> taps = new CopyOnWriteArrayList<>();
  private final AtomicInteger accepted = new AtomicInteger();
  private final Object lock = new Object();
  // Guarded by lock. Null while connections are refused.
  private @Nullable ServerSocket server;
  private CountDownLatch accepting = new CountDownLatch(0); // guarded by lock
  private volatile boolean closed;
  private volatile @Nullable RuntimeException tapFailure;

  private FaultProxy(InetSocketAddress target, ServerSocket socket, Runnable onClose) {
    this.onClose = onClose;
    this.target = target;
    for (Direction direction : Direction.values()) {
      settings.put(direction, new DirectionSettings());
    }
    port = socket.getLocalPort();
    listenOn(socket);
  }

  /**
   * Opens a proxy for a broker. For each client, the proxy connects to the broker. If that fails,
   * it resets the connection of the client.
   *
   * @throws IOException if no port is free
   */
  public static FaultProxy to(String host, int port) throws IOException {
    return new FaultProxy(new InetSocketAddress(host, port), FreePorts.listen(), () -> {});
  }

  /** Opens a proxy on the port {@code proxyPort}. It forwards to a broker on 127.0.0.1. */
  static FaultProxy onPort(int brokerPort, int proxyPort, Runnable onClose) throws IOException {
    return new FaultProxy(
        new InetSocketAddress(InetAddress.getLoopbackAddress(), brokerPort),
        FreePorts.listen(proxyPort),
        onClose);
  }

  /** Returns the host to connect to: 127.0.0.1. */
  public String host() {
    return "127.0.0.1";
  }

  /** Returns the port to connect to. */
  public int port() {
    return port;
  }

  /** Returns how many connections are open through the proxy now. */
  public int connections() {
    return connections.size();
  }

  /** Returns how many connections the proxy has accepted so far. */
  public int accepted() {
    return accepted.get();
  }

  /** Gives {@code tap} a copy of all data that pass through the proxy from now on. */
  public FaultProxy tap(Tap tap) {
    taps.add(tap);
    return this;
  }

  /**
   * Delays all data in one direction. This does not lower the throughput as long as at most 32 MiB
   * are delayed. A new delay also applies to bytes that are already waiting.
   *
   * @param delay zero for no delay
   */
  public FaultProxy delay(Direction direction, Duration delay) {
    if (delay.isNegative()) {
      throw new IllegalArgumentException("the delay must not be negative, was " + delay);
    }
    settingsOf(direction).delayNanos = delay.toNanos();
    wakeThreads();
    return this;
  }

  /** Limits the throughput of each connection. */
  public FaultProxy rate(Direction direction, long bytesPerSecond) {
    if (bytesPerSecond < 1) {
      throw new IllegalArgumentException(
          "the rate must be at least 1 byte/s, was " + bytesPerSecond);
    }
    settingsOf(direction).bytesPerSecond = bytesPerSecond;
    wakeThreads();
    return this;
  }

  /** Removes the limit of {@link #rate}. */
  public FaultProxy unlimited(Direction direction) {
    return rate(direction, Long.MAX_VALUE);
  }

  /**
   * Stops passing on data, but leaves the connections open, like a network that loses all packets.
   * The proxy also stops reading. So the sender's writes block when all buffers are full: about 200
   * KiB in the proxy, and the sender's socket buffers. A write that has already begun can still
   * complete.
   */
  public FaultProxy stall(Direction direction) {
    settingsOf(direction).stalled = true;
    wakeThreads();
    return this;
  }

  /** Stalls both directions. */
  public FaultProxy stall() {
    return stall(Direction.TO_BROKER).stall(Direction.FROM_BROKER);
  }

  /** Ends {@link #stall(Direction)}. Passes on everything that was sent in the meantime. */
  public FaultProxy unstall(Direction direction) {
    settingsOf(direction).stalled = false;
    wakeThreads();
    return this;
  }

  /** Ends {@link #stall} in both directions. */
  public FaultProxy unstall() {
    return unstall(Direction.TO_BROKER).unstall(Direction.FROM_BROKER);
  }

  /**
   * Cuts all connections, also stalled ones. Bytes that the proxy has not passed on yet are lost.
   * Clients can connect again.
   *
   * @return how many connections were open
   */
  public int cut(Cut how) {
    int count = 0;
    for (ProxiedConnection connection : List.copyOf(connections)) {
      if (connections.remove(connection)) {
        if (how == Cut.END) {
          ending.add(connection);
        }
        connection.cut(how);
        count++;
      }
    }
    return count;
  }

  /**
   * Resets all connections to clients, but keeps the connections to the broker open. So the broker
   * does not notice that its clients have disconnected. Clients can connect again.
   *
   * @return how many connections were open
   */
  public int cutClientsOnly() {
    int count = 0;
    for (ProxiedConnection connection : List.copyOf(connections)) {
      if (connections.remove(connection)) {
        ending.add(connection);
        connection.resetClient();
        count++;
      }
    }
    return count;
  }

  /** Refuses new connections until {@link #accept} is called. Open connections stay open. */
  public FaultProxy refuse() {
    synchronized (lock) {
      ServerSocket socket = server;
      if (socket != null) {
        server = null;
        closeQuietly(socket);
        awaitFreePort();
      }
    }
    return this;
  }

  /** The port stays in use until the thread that accepts connections has ended. */
  private void awaitFreePort() {
    try {
      boolean unused = accepting.await(10, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Accepts connections again after {@link #refuse}, on the same port.
   *
   * @throws IOException if another process uses the port
   */
  public FaultProxy accept() throws IOException {
    synchronized (lock) {
      if (server == null && !closed) {
        listenOn(FreePorts.listen(port));
      }
    }
    return this;
  }

  /**
   * Closes the port and resets every connection. Closing again does nothing.
   *
   * @throws RuntimeException the first exception that a {@link Tap} has thrown
   */
  @Override
  public void close() {
    boolean wasOpen = !closed;
    closed = true;
    refuse();
    cut(Cut.RESET);
    ending.forEach(connection -> connection.cut(Cut.RESET));
    ending.clear();
    if (wasOpen) {
      onClose.run();
    }
    RuntimeException failure = tapFailure;
    tapFailure = null;
    if (failure != null) {
      throw failure;
    }
  }

  private DirectionSettings settingsOf(Direction direction) {
    return Objects.requireNonNull(settings.get(direction));
  }

  private void wakeThreads() {
    connections.forEach(ProxiedConnection::wakeThreads);
  }

  private void listenOn(ServerSocket socket) {
    CountDownLatch ended = new CountDownLatch(1);
    synchronized (lock) {
      server = socket;
      accepting = ended;
    }
    startThread(
        "accept",
        () -> {
          acceptFrom(socket);
          ended.countDown();
        });
  }

  private void acceptFrom(ServerSocket socket) {
    while (true) {
      Socket client;
      try {
        client = socket.accept();
      } catch (IOException e) {
        return; // the listener was closed
      }
      int number = accepted.incrementAndGet();
      ProxiedConnection connection = new ProxiedConnection(number, client, new Socket());
      connections.add(connection); // on this thread, so that a cut after refuse() finds it
      startThread("connect-" + number, () -> connectToBroker(connection));
    }
  }

  private void connectToBroker(ProxiedConnection connection) {
    Socket client = connection.client;
    Socket broker = connection.broker;
    try {
      client.setTcpNoDelay(true);
      client.setSendBufferSize(SOCKET_BUFFER_BYTES);
      broker.setReceiveBufferSize(SOCKET_BUFFER_BYTES);
      broker.setSendBufferSize(SOCKET_BUFFER_BYTES);
      broker.setTcpNoDelay(true);
      broker.connect(target, CONNECT_MILLIS);
      if (!closed) {
        connection.startThreads();
        return;
      }
    } catch (IOException e) {
      // the broker cannot be reached, so the client gets a reset
    }
    connections.remove(connection);
    connection.cut(Cut.RESET);
  }

  private void passToTaps(int connection, Direction direction, ByteBuffer bytes) {
    for (Tap tap : taps) {
      try {
        tap.onBytes(connection, direction, bytes.slice());
      } catch (RuntimeException e) {
        removeTap(tap, e);
      }
    }
  }

  private void removeTap(Tap tap, RuntimeException failure) {
    taps.remove(tap);
    if (tapFailure == null) {
      tapFailure = failure;
    }
  }

  private static void startThread(String name, Runnable work) {
    Thread thread = new Thread(work, "fault-proxy-" + name);
    thread.setDaemon(true);
    thread.start();
  }

  private static void closeQuietly(AutoCloseable socket) {
    try {
      socket.close();
    } catch (Exception e) {
      // a socket that cannot be closed is ignored
    }
  }

  /** The settings for one direction of all connections. */
  private static final class DirectionSettings {
    volatile long delayNanos;
    volatile long bytesPerSecond = Long.MAX_VALUE;
    volatile boolean stalled;
  }

  /**
   * The connection of a client to the proxy, and the connection that the proxy has opened to the
   * broker for it.
   */
  private final class ProxiedConnection {
    final int number;
    final Socket client;
    final Socket broker;
    final Flow toBroker;
    final Flow fromBroker;
    private final AtomicInteger openFlows = new AtomicInteger(2);

    ProxiedConnection(int number, Socket client, Socket broker) {
      this.number = number;
      this.client = client;
      this.broker = broker;
      this.toBroker = new Flow(this, Direction.TO_BROKER, client, broker);
      this.fromBroker = new Flow(this, Direction.FROM_BROKER, broker, client);
    }

    void startThreads() {
      for (Flow flow : List.of(toBroker, fromBroker)) {
        startThread(number + "-" + flow.direction + "-read", flow::read);
        startThread(number + "-" + flow.direction + "-write", flow::write);
      }
    }

    void wakeThreads() {
      toBroker.wakeThreads();
      fromBroker.wakeThreads();
    }

    void cut(Cut how) {
      toBroker.cut();
      fromBroker.cut();
      for (Socket socket : List.of(client, broker)) {
        try {
          if (how == Cut.RESET || !socket.isConnected()) {
            socket.setSoLinger(true, 0);
            socket.close();
          } else {
            socket.shutdownOutput(); // closing with unread bytes would send a reset instead
          }
        } catch (IOException e) {
          closeQuietly(socket);
        }
      }
    }

    void resetClient() {
      toBroker.cut();
      fromBroker.cut();
      try {
        client.setSoLinger(true, 0);
        client.close();
      } catch (IOException e) {
        closeQuietly(client);
      }
    }

    /** Called when the client or the broker has reset its connection. */
    void resetByPeer() {
      connections.remove(this);
      cut(Cut.RESET);
    }

    /** Called when the client or the broker has closed its end of a connection that was cut. */
    void peerClosed(Socket peer) {
      closeQuietly(peer);
      if (client.isClosed() && broker.isClosed()) {
        ending.remove(this);
      }
    }

    /**
     * Called when the sender of one direction has closed the stream, and all its data was passed
     * on. Closes the connection when both directions have ended.
     */
    void flowEnded() {
      if (openFlows.decrementAndGet() == 0) {
        connections.remove(this);
        closeQuietly(client);
        closeQuietly(broker);
      }
    }
  }

  private static final class Chunk {
    final byte[] bytes;
    final long readNanos;

    Chunk(byte[] bytes, long readNanos) {
      this.bytes = bytes;
      this.readNanos = readNanos;
    }
  }

  /**
   * One direction of one connection. One thread reads bytes into a queue of limited size, and
   * another thread writes them.
   */
  private final class Flow {
    /*
     * The queue is short, so that the sender's writes soon block if the receiver does not read.
     * Only a delay needs a long queue. The threads never hold the lock while they read or write.
     * So a cut never waits for a blocked client or broker.
     */
    final Direction direction;
    private final ProxiedConnection connection;
    private final Socket from;
    private final Socket to;
    private final DirectionSettings directionSettings;
    private final ReentrantLock flowLock = new ReentrantLock();
    private final Condition changed = flowLock.newCondition();
    // The fields below are guarded by flowLock.
    private final Deque<Chunk> queue = new ArrayDeque<>();
    private long queuedBytes;
    private boolean streamEnded;
    private boolean cut;

    Flow(ProxiedConnection connection, Direction direction, Socket from, Socket to) {
      this.connection = connection;
      this.direction = direction;
      this.from = from;
      this.to = to;
      this.directionSettings = settingsOf(direction);
    }

    void wakeThreads() {
      flowLock.lock();
      try {
        changed.signalAll();
      } finally {
        flowLock.unlock();
      }
    }

    void cut() {
      flowLock.lock();
      try {
        cut = true;
        queue.clear();
        changed.signalAll();
      } finally {
        flowLock.unlock();
      }
    }

    void read() {
      byte[] buffer = new byte[CHUNK_BYTES];
      try {
        InputStream in = from.getInputStream();
        for (int count; (count = in.read(buffer)) > 0; ) {
          addToQueue(new Chunk(Arrays.copyOf(buffer, count), System.nanoTime()));
        }
        markStreamEnded();
      } catch (IOException | InterruptedException e) {
        if (awaitUnstalled()) {
          connection.resetByPeer();
        }
      }
      if (isCut()) {
        connection.peerClosed(from);
      }
    }

    private void addToQueue(Chunk chunk) throws InterruptedException {
      flowLock.lock();
      try {
        while (!cut && (directionSettings.stalled || queuedBytes >= limitBytes())) {
          changed.await();
        }
        if (!cut) {
          queue.add(chunk);
          queuedBytes += chunk.bytes.length;
          changed.signalAll();
        }
      } finally {
        flowLock.unlock();
      }
    }

    private int limitBytes() {
      return directionSettings.delayNanos == 0 ? MAX_BUFFERED_BYTES : MAX_DELAYED_BYTES;
    }

    private void markStreamEnded() {
      flowLock.lock();
      try {
        streamEnded = true;
        changed.signalAll();
      } finally {
        flowLock.unlock();
      }
    }

    private boolean isCut() {
      flowLock.lock();
      try {
        return cut;
      } finally {
        flowLock.unlock();
      }
    }

    void write() {
      try {
        OutputStream out = to.getOutputStream();
        Throttle throttle = new Throttle();
        for (Chunk chunk; (chunk = awaitDue()) != null; ) {
          for (int offset = 0; offset < chunk.bytes.length; ) {
            int length = awaitSlice(throttle, chunk.bytes.length - offset);
            if (length == 0) {
              return; // the connection was cut
            }
            passToTaps(connection.number, direction, ByteBuffer.wrap(chunk.bytes, offset, length));
            out.write(chunk.bytes, offset, length);
            offset += length;
          }
        }
        if (awaitUnstalled()) {
          to.shutdownOutput();
          connection.flowEnded();
        }
      } catch (IOException | InterruptedException e) {
        if (!isCut()) {
          connection.resetByPeer();
        }
      }
    }

    /**
     * Waits until the delay of the next chunk is over, and returns the chunk. Returns null at the
     * end of the stream or after a cut.
     */
    private @Nullable Chunk awaitDue() throws InterruptedException {
      flowLock.lock();
      try {
        while (!cut) {
          Chunk head = queue.peek();
          if (head == null) {
            if (streamEnded) {
              return null;
            }
            changed.await();
            continue;
          }
          long waitNanos = head.readNanos + directionSettings.delayNanos - System.nanoTime();
          if (waitNanos <= 0) {
            queue.remove();
            queuedBytes -= head.bytes.length;
            changed.signalAll();
            return head;
          }
          changed.awaitNanos(waitNanos);
        }
        return null;
      } finally {
        flowLock.unlock();
      }
    }

    /**
     * Waits until the rate limit allows a write. Returns how many bytes to write, or 0 after a cut.
     *
     * @param wanted how many bytes are ready to be written
     */
    private int awaitSlice(Throttle throttle, int wanted) throws InterruptedException {
      flowLock.lock();
      try {
        while (!cut) {
          long waitNanos = throttle.waitNanos(directionSettings.bytesPerSecond, System.nanoTime());
          if (directionSettings.stalled) {
            changed.await();
          } else if (waitNanos > 0) {
            changed.awaitNanos(waitNanos);
          } else {
            return throttle.nextSlice(directionSettings.bytesPerSecond, wanted, System.nanoTime());
          }
        }
        return 0;
      } finally {
        flowLock.unlock();
      }
    }

    /** Waits while the test stalls this direction. Returns false if the connection was cut. */
    private boolean awaitUnstalled() {
      flowLock.lock();
      try {
        while (!cut && directionSettings.stalled) {
          changed.awaitUninterruptibly();
        }
        return !cut;
      } finally {
        flowLock.unlock();
      }
    }
  }

  /** Enforces the rate limit of one direction. */
  private static final class Throttle {
    /** A write that is late by up to this time does not delay the next one. */
    private static final long CATCH_UP_NANOS = 500_000_000;

    private long lastWriteBytes;
    private long lastWriteNanos;

    /**
     * Returns how long the next write has to wait. The rate may have changed since the last write.
     */
    long waitNanos(long bytesPerSecond, long nowNanos) {
      if (bytesPerSecond == Long.MAX_VALUE || lastWriteBytes == 0) {
        return 0;
      }
      double seconds = (double) lastWriteBytes / bytesPerSecond;
      return (long) (seconds * 1e9) - (nowNanos - lastWriteNanos);
    }

    /**
     * Returns how many of the {@code wanted} bytes to write now. {@link #waitNanos} then delays the
     * next write.
     */
    int nextSlice(long bytesPerSecond, int wanted, long nowNanos) {
      int slice = (int) Math.min(wanted, Math.max(1, bytesPerSecond / SLICES_PER_SECOND));
      // On a busy machine, this thread wakes up late. That must not lower the rate.
      long lateNanos = -waitNanos(bytesPerSecond, nowNanos);
      lastWriteNanos = lateNanos <= CATCH_UP_NANOS ? nowNanos - lateNanos : nowNanos;
      lastWriteBytes = slice;
      return slice;
    }
  }
}
