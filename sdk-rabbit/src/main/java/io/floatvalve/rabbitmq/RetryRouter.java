package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.internal.spi.ReceiveLink.CopyListener;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the queue for the copy of a retry. While the consumer closes, that can be the consumed
 * queue: the retry queue may be full, or expire although other clients keep the source alive.
 * Thread-safe.
 */
final class RetryRouter {
  private final RetryQueue queue;
  private final @Nullable String source;
  private final CopySender copies;
  private final RetryWindow window;
  private volatile boolean closing;

  RetryRouter(RetryQueue queue, @Nullable String source, CopySender copies, RetryWindow window) {
    this.queue = queue;
    this.source = source;
    this.copies = copies;
    this.window = window;
  }

  void consumerCloses() {
    closing = true;
  }

  /** Does not wait. */
  void send(BasicProperties retry, byte[] body, CopyListener done) {
    String back = source;
    if (!closing || back == null) {
      toRetryQueue(retry, body, done);
    } else if (queue.expires()) {
      toSource(back, retry, body, orElse(done, () -> toRetryQueue(retry, body, done)));
    } else {
      toRetryQueue(retry, body, orElse(done, () -> toSource(back, retry, body, done)));
    }
  }

  private void toRetryQueue(BasicProperties retry, byte[] body, CopyListener done) {
    window.send(confirm -> copies.send("", queue.name(), retry, body, confirm), done);
  }

  private void toSource(String name, BasicProperties retry, byte[] body, CopyListener done) {
    copies.send("", name, CopyProperties.forSource(retry, name), body, done);
  }

  private static CopyListener orElse(CopyListener done, Runnable alternative) {
    return failure -> {
      if (failure == null) {
        done.done(null);
      } else {
        alternative.run();
      }
    };
  }
}
