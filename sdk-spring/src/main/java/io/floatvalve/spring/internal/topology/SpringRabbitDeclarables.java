package io.floatvalve.spring.internal.topology;

import io.floatvalve.Event;
import io.floatvalve.internal.base.Daemons;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.core.AmqpAdmin;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.NestedExceptionUtils;

/**
 * Lets spring-rabbit declare its {@code Queue}, {@code Exchange} and {@code Binding} beans before
 * Floatvalve uses them, and again when Floatvalve loses a channel or misses one of them. By itself,
 * it declares them only for its own connection and listeners.
 */
public final class SpringRabbitDeclarables implements BeanPostProcessor, DisposableBean {
  private static final Logger LOG = LoggerFactory.getLogger(SpringRabbitDeclarables.class);

  private static final long FIRST_DELAY_MILLIS = 500;

  private final ListableBeanFactory beans;
  private final InMemoryDeclarables inMemory;
  private final ScheduledExecutorService retries =
      Executors.newSingleThreadScheduledExecutor(Daemons.factory("floatvalve-queue-beans"));
  private final AtomicBoolean scheduled = new AtomicBoolean();
  private volatile boolean needed;
  private volatile boolean beansExist;
  private volatile boolean failed;

  public SpringRabbitDeclarables(ListableBeanFactory beans) {
    this.beans = beans;
    this.inMemory = new InMemoryDeclarables(beans);
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (bean instanceof RabbitMessaging messaging && !inMemory.declareIfInMemory(messaging)) {
      needed = true;
      if (!declare() && beansExist) {
        retryAfter(FIRST_DELAY_MILLIS);
      }
    }
    return bean;
  }

  /** Declares the beans that were created after the connection. Repeats this until it succeeds. */
  public void declareRemaining() {
    beansExist = true;
    inMemory.declareRemaining();
    if (needed && (failed || !declare())) {
      retryAfter(FIRST_DELAY_MILLIS);
    }
  }

  /** Declares the beans again if this event may mean that one is gone. */
  public void declareAfter(Event event) {
    if (needed
        && (event.type() == Event.Type.CONNECTION_LOST
            || event.type() == Event.Type.REFUSED_BY_BROKER)) {
      retryAfter(FIRST_DELAY_MILLIS);
    }
  }

  private void retryAfter(long millis) {
    Runnable retry =
        () -> {
          scheduled.set(false);
          if (!declare()) {
            retryAfter(Math.min(2 * millis, 10_000));
          }
        };
    if (!retries.isShutdown() && scheduled.compareAndSet(false, true)) {
      var unused = retries.schedule(retry, millis, TimeUnit.MILLISECONDS);
    }
  }

  private boolean declare() {
    try {
      beans.getBeansOfType(AmqpAdmin.class).values().stream()
          .filter(each -> each instanceof RabbitAdmin admin && admin.isAutoStartup())
          .forEach(AmqpAdmin::initialize);
      return true;
    } catch (AmqpException e) {
      if (!failed) {
        LOG.warn(
            "spring-rabbit could not declare its queues and exchanges ({}). Floatvalve tries again in the background.",
            NestedExceptionUtils.getMostSpecificCause(e).toString());
      }
      failed = true;
      return false;
    }
  }

  @Override
  public void destroy() {
    retries.shutdownNow();
  }
}
