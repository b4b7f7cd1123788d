package io.floatvalve.spring.internal.container;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MetricsCollector;
import com.rabbitmq.client.NoOpMetricsCollector;
import com.rabbitmq.client.impl.recovery.AutorecoveringConnection;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.spring.internal.connection.ApplicationFactory;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory.CacheMode;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;

/**
 * Makes what a handler sends with a {@code RabbitTemplate} part of its work. Its message then waits
 * for a round trip, like that of a switched listener (see {@link SpringConnection}). A handler that
 * sends nothing does not depend on Spring's connection.
 *
 * <p>It learns of a send from the factory's {@link MetricsCollector}, which the client calls on the
 * sending thread after each write. Unlike a post processor of a template, that shows the
 * connection, covers templates that are no beans, and leaves their settings alone.
 *
 * <p>Only the shared connections of a factory count. Any other one, as in the cache mode {@code
 * CONNECTION}, may be closed right after a send, which would look like a loss.
 */
public final class TemplateSends implements BeanPostProcessor {
  /** A closed connection must stay known, because its last send can be reported after its end. */
  private final Set<Connection> shared =
      Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

  private final Map<Connection, TemplateConnection> used = new ConcurrentHashMap<>();

  /** Runs after Spring Boot's ordered post processor has set its collector. */
  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof CachingConnectionFactory factory
        && ApplicationFactory.of(factory).filter(each -> !each.overridesConnecting()).isPresent()) {
      factory.addChannelListener((channel, unused) -> share(factory, channel.getConnection()));
      // After a loss, Spring reopens a channel that is in use without telling that listener.
      factory.addConnectionListener(opened -> share(factory, asSeenByChannels(opened)));
      var client = factory.getRabbitConnectionFactory();
      MetricsCollector collector =
          Objects.requireNonNullElseGet(client.getMetricsCollector(), NoOpMetricsCollector::new);
      client.setMetricsCollector(
          (MetricsCollector)
              Proxy.newProxyInstance(
                  MetricsCollector.class.getClassLoader(),
                  new Class<?>[] {MetricsCollector.class},
                  new ReportingSends(this::written, collector)));
    }
    return bean;
  }

  private void share(CachingConnectionFactory factory, @Nullable Connection connection) {
    if (connection != null && factory.getCacheMode() == CacheMode.CHANNEL) {
      used.keySet().removeIf(each -> !each.isOpen());
      shared.add(connection);
    }
  }

  /** With automatic recovery, a channel names the inner connection, which has no public getter. */
  private static @Nullable Connection asSeenByChannels(
      org.springframework.amqp.rabbit.connection.@Nullable Connection ofSpring) {
    Connection connection = ofSpring == null ? null : ofSpring.getDelegate();
    return connection instanceof AutorecoveringConnection outer ? outer.getDelegate() : connection;
  }

  /** It is a proxy, because the methods of a collector differ between the client's versions. */
  private record ReportingSends(Consumer<Connection> written, MetricsCollector collector)
      implements ApplicationFactory.CollectorProxy {
    @Override
    public @Nullable Object invoke(Object proxy, Method method, Object[] arguments)
        throws Throwable {
      if (method.getName().equals("basicPublish")) {
        written.accept(((Channel) arguments[0]).getConnection());
      }
      return AopUtils.invokeJoinpointUsingReflection(collector, method, arguments);
    }
  }

  private void written(Connection connection) {
    HandlerPublishes call = HandlerPublishes.ofThisThread();
    if (call != null && shared.contains(connection)) {
      call.addWritten(() -> used.computeIfAbsent(connection, TemplateConnection::new).roundTrip());
    }
  }
}
