package io.floatvalve.spring.internal.listener;

import io.floatvalve.MessageConsumer;
import io.floatvalve.spring.internal.properties.ConsumerProperties;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A method with {@code FloatvalveListener}, and its consumer while it runs. */
public final class Listener {

  private final String name;
  private final String method;
  private final String source;
  private final boolean hasPattern;
  private final List<ConsumerProperties> settings;
  private final Supplier<MessageConsumer> starter;
  private volatile @Nullable MessageConsumer consumer; // written under this object's lock

  /**
   * Creates a listener that does not run.
   *
   * @param method the class of the bean, the name of the method and the type of its parameter
   * @param hasPattern whether the source is a pattern of topics
   * @param settings its properties, attributes and defaults, those that count most first
   */
  Listener(
      String name,
      String method,
      String source,
      boolean hasPattern,
      List<ConsumerProperties> settings,
      Supplier<MessageConsumer> starter) {
    this.name = name;
    this.method = method;
    this.source = source;
    this.hasPattern = hasPattern;
    this.settings = settings;
    this.starter = starter;
  }

  public String name() {
    return name;
  }

  public String source() {
    return source;
  }

  String method() {
    return method;
  }

  boolean hasPattern() {
    return hasPattern;
  }

  /** Returns the value of a setting, if the application has chosen one. */
  public <V> Optional<V> setting(Function<ConsumerProperties, @Nullable V> value) {
    return settings.stream()
        .flatMap(each -> Optional.ofNullable(value.apply(each)).stream())
        .findFirst();
  }

  /** Returns whether a message that keeps failing has a last attempt. */
  public boolean givesUp() {
    return setting(ConsumerProperties::deadLetter).isPresent()
        || setting(ConsumerProperties::deadLetterExchange).isPresent()
        || setting(ConsumerProperties::discardFailed).orElse(false);
  }

  synchronized void start() {
    if (consumer == null) {
      consumer = starter.get();
    }
  }

  void stop() {
    MessageConsumer running;
    synchronized (this) {
      running = consumer;
      consumer = null;
    }
    if (running != null) {
      running.close(); // without the lock, because a running call may start or stop its listener
    }
  }

  boolean isRunning() {
    return consumer != null;
  }
}
