package io.floatvalve.spring.internal.container;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.UndeclaredThrowableException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.util.ReflectionUtils;

/** A channel in confirm mode, which returns a future for each publish. Thread-safe. */
final class ConfirmChannel {
  final Channel channel;
  private final ConcurrentSkipListMap<Long, CompletableFuture<@Nullable String>> unconfirmed =
      new ConcurrentSkipListMap<>();
  private final ReentrantLock writing = new ReentrantLock();
  private volatile boolean failed;
  private volatile String lastExchange = "";
  private long published; // guarded by writing

  ConfirmChannel(Channel channel) throws IOException {
    this.channel = channel;
    channel.addConfirmListener(
        (number, multiple) -> complete(multiple ? 0 : number, number, null),
        (number, multiple) ->
            complete(
                multiple ? 0 : number,
                number,
                "the broker has nacked a reply, as it does for a full queue"));
    channel.addShutdownListener(this::fail);
    channel.confirmSelect();
  }

  boolean isOpen() {
    return !failed && channel.isOpen();
  }

  /**
   * Calls one of the methods {@code basicPublish}. Throws only if the client rejects the arguments.
   *
   * @return null after the confirm, or else the reason. It completes on the client's reader thread
   */
  CompletableFuture<@Nullable String> publish(Method method, Object[] arguments) {
    CompletableFuture<@Nullable String> result = new CompletableFuture<>();
    writing.lock();
    try {
      lastExchange = exchangeOf(arguments);
      // Before 5.38, the client's own sequence number also counts the publishes that it has
      // rejected.
      unconfirmed.put(++published, result);
      ReflectionUtils.invokeMethod(method, channel, arguments);
    } catch (ShutdownSignalException | UndeclaredThrowableException e) {
      fail(e);
    } catch (RuntimeException e) {
      unconfirmed.remove(published--);
      throw e;
    } finally {
      writing.unlock();
    }
    return result;
  }

  static String exchangeOf(Object[] arguments) {
    return Objects.toString(arguments[0], "");
  }

  String lastExchange() {
    return lastExchange;
  }

  boolean isIdle() {
    return unconfirmed.isEmpty();
  }

  /** Completes when each earlier publish is confirmed or has failed. */
  CompletableFuture<Void> outcomes() {
    return CompletableFuture.allOf(unconfirmed.values().toArray(CompletableFuture<?>[]::new));
  }

  private void fail(Exception cause) {
    failed = true;
    complete(
        0,
        Long.MAX_VALUE,
        "the channel of a reply has closed: "
            + NestedExceptionUtils.getMostSpecificCause(cause).getMessage());
  }

  private void complete(long first, long last, @Nullable String failure) {
    var ended = unconfirmed.subMap(first, true, last, true);
    for (var each = ended.pollFirstEntry(); each != null; each = ended.pollFirstEntry()) {
      each.getValue().complete(failure);
    }
  }
}
