package io.floatvalve.testkit;

import io.floatvalve.ConsumerBuilder;
import java.lang.reflect.Method;

/**
 * Lets code that runs on every broker, or with the jars of an earlier release, start an ordered
 * consumer on any queue of RabbitMQ.
 */
public final class SingleConsumer {
  private SingleConsumer() {}

  /** Calls {@code assumeSingleConsumer()} if the builder has that method. */
  public static <T> ConsumerBuilder<T> assume(ConsumerBuilder<T> builder) {
    for (Class<?> type : builder.getClass().getInterfaces()) {
      try {
        Method method = type.getMethod("assumeSingleConsumer");
        method.invoke(builder);
      } catch (NoSuchMethodException e) {
        // Such a consumer starts on any queue.
      } catch (ReflectiveOperationException e) {
        throw new LinkageError("assumeSingleConsumer() cannot be called", e);
      }
    }
    return builder;
  }
}
