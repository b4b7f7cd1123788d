package io.floatvalve.spring.internal.container;

import com.rabbitmq.client.Channel;
import io.floatvalve.internal.util.Daemons;
import java.io.IOException;
import java.lang.reflect.Method;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.rabbit.connection.Connection;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;
import org.springframework.amqp.rabbit.connection.RabbitUtils;
import org.springframework.aop.support.AopUtils;

/**
 * Runs the commands of a listener on Spring's connection, with at most one channel for each running
 * call. A publish waits for its confirm, because the acknowledgement of the request travels on
 * another connection, and could overtake it.
 */
final class ReplyChannels {
  private static final long CONFIRM_MILLIS = 30_000;

  private final ConnectionFactory connections;
  private final ConcurrentLinkedQueue<Channel> idle = new ConcurrentLinkedQueue<>();
  private volatile boolean closed;

  ReplyChannels(ConnectionFactory connections) {
    this.connections = connections;
  }

  @Nullable Object call(Method method, Object[] arguments) throws Throwable {
    Channel known = idle.poll();
    Channel channel = known != null && known.isOpen() ? known : open();
    try {
      Object result = AopUtils.invokeJoinpointUsingReflection(channel, method, arguments);
      channel.waitForConfirmsOrDie(CONFIRM_MILLIS);
      return result;
    } finally {
      idle.add(channel);
      if (closed) {
        close();
      }
    }
  }

  /** Bypasses Spring's cache, whose other users do not expect a channel with confirms. */
  private Channel open() throws IOException {
    try (Connection shared = connections.createConnection()) {
      Channel channel =
          Objects.requireNonNull(shared.getDelegate())
              .openChannel()
              .orElseThrow(
                  () -> new IOException("Spring's connection has no free channel for a reply"));
      channel.confirmSelect();
      return channel;
    }
  }

  /** Does not wait, because a broker that blocks publishers does not respond. */
  void close() {
    closed = true;
    Stream.generate(idle::poll)
        .takeWhile(Objects::nonNull)
        .forEach(
            each ->
                Daemons.named("floatvalve-close-replies", () -> RabbitUtils.closeChannel(each))
                    .start());
  }
}
