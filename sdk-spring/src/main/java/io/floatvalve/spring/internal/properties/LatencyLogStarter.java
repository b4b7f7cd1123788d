package io.floatvalve.spring.internal.properties;

import io.floatvalve.MessagingException;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.latencylog.LatencyLogger;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.handler.NoUnboundElementsBindHandler;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.Environment;
import org.springframework.util.unit.DataSize;

/** Applies the properties {@code floatvalve.latency-log.*} to each {@code Messaging} bean. */
public final class LatencyLogStarter implements BeanPostProcessor {
  private static final String PREFIX = "floatvalve.latency-log";

  /** An empty {@code folder} switches the log off, so that a profile can undo another. */
  public record Settings(
      @Nullable String folder, @Nullable Duration interval, @Nullable DataSize maxSize) {}

  private final Environment environment;

  public LatencyLogStarter(Environment environment) {
    this.environment = environment;
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String beanName) {
    if (bean instanceof BrokerMessaging messaging) {
      var failOnUnknown =
          new NoUnboundElementsBindHandler(BindHandler.DEFAULT, new UnboundElementsSourceFilter());
      Binder.get(environment)
          .bind(PREFIX, Bindable.of(Settings.class), failOnUnknown)
          .ifBound(settings -> start(messaging, settings));
    }
    return bean;
  }

  private static void start(BrokerMessaging messaging, Settings settings) {
    String folder = settings.folder();
    if (folder == null) {
      throw new MessagingException(
          "The latency log needs the property " + PREFIX + ".folder", null);
    }
    if (folder.isBlank()) {
      return;
    }
    DataSize maxSize = settings.maxSize();
    try {
      messaging.logLatencies(
          Path.of(folder),
          Objects.requireNonNullElse(settings.interval(), LatencyLogger.DEFAULT_INTERVAL),
          maxSize == null ? LatencyLogger.DEFAULT_MAX_BYTES : maxSize.toBytes());
    } catch (IllegalArgumentException e) {
      throw new MessagingException("A property of " + PREFIX + " is wrong: " + e.getMessage(), e);
    }
  }
}
