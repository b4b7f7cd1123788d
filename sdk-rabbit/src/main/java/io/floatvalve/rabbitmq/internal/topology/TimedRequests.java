package io.floatvalve.rabbitmq.internal.topology;

import static io.floatvalve.rabbitmq.internal.connection.AmqpConnection.withoutResult;

import com.rabbitmq.client.ChannelContinuationTimeoutException;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Sends requests to the broker, and limits how long the caller waits for the response. A request
 * about a queue whose node has crashed can take minutes, although the broker responds to all
 * others, and RabbitMQ's client cannot interrupt it.
 *
 * <p>So each request runs on another thread. When its time is over, this class sends a trivial
 * second request. If the broker responds to the second request but still not to the first, the
 * caller gets an exception. If the connection is merely slow, the first response arrives meanwhile,
 * and the caller gets it. The first request keeps running, and later callers wait for it instead of
 * sending it again. Thread-safe.
 *
 * @param <T> the type of the answers
 */
public final class TimedRequests<T> {
  /** How long to wait for a declaration, or for the connection on which a request is sent. */
  public static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Commands that can be repeated. */
  public interface Request<T> {
    T send(AmqpConnection connection) throws IOException;
  }

  private record Key(AmqpConnection connection, Object subject) {}

  private record Running<T>(CompletableFuture<T> answer, long startNanos) {}

  private final Map<Key, Running<T>> running = new ConcurrentHashMap<>();
  private final Duration limit;
  private final String silence;

  /**
   * Creates an object for one kind of requests.
   *
   * @param silence what it means if the broker answers other requests, but not this one
   */
  TimedRequests(Duration limit, String silence) {
    this.limit = limit;
    this.silence = silence;
  }

  /** Throws {@link Kind#UNAVAILABLE} if the answer is overdue, and a later request has one. */
  T await(AmqpConnection connection, Object subject, Request<T> request) throws IOException {
    Key key = new Key(connection, subject);
    Running<T> fresh = new Running<>(new CompletableFuture<>(), System.nanoTime());
    Running<T> earlier = running.putIfAbsent(key, fresh);
    if (earlier == null) {
      Threads.run("floatvalve-rabbit-request", () -> send(key, request, fresh.answer()));
    }
    Running<T> current = earlier == null ? fresh : earlier;
    try {
      return get(current.answer(), current.startNanos() + limit.toNanos() - System.nanoTime());
    } catch (TimeoutException e) {
      return getAfterLaterRequest(connection, current.answer());
    }
  }

  private void send(Key key, Request<T> request, CompletableFuture<T> answer) {
    try {
      T result = request.send(key.connection());
      running.remove(key);
      answer.complete(result);
    } catch (Throwable e) {
      running.remove(key);
      answer.completeExceptionally(e);
    }
  }

  /** On a slow link, all answers are late. So they are while requests wait for a spare channel. */
  private T getAfterLaterRequest(AmqpConnection connection, CompletableFuture<T> answer)
      throws IOException {
    connection.onSpareChannel(withoutResult(Queues::awaitEarlierCommands));
    try {
      return get(answer, 0);
    } catch (TimeoutException e) {
      throw new BrokerException(Kind.UNAVAILABLE, silence, null);
    }
  }

  private T get(CompletableFuture<T> answer, long nanos) throws IOException, TimeoutException {
    try {
      return answer.get(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while waiting", e);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof ChannelContinuationTimeoutException) {
        throw new TimeoutException(); // that of RabbitMQ's client has come first
      }
      if (e.getCause() instanceof RuntimeException unchecked) {
        throw unchecked;
      }
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    }
  }
}
