package io.floatvalve.spring.internal.container;

import io.floatvalve.spring.internal.connection.BootBeans;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.amqp.rabbit.listener.AbstractMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.util.ClassUtils;

/**
 * Decides whether Spring's own consumer would stop because its listener is invalid, so that a
 * switched listener does the same. That depends on the version of spring-rabbit:
 *
 * <ul>
 *   <li>3.1.8 stops if the direct cause of the failure is a {@link NoSuchMethodException}.
 *   <li>3.2.12 stops if any cause is one (spring-amqp issue 3396).
 *   <li>4.1.3 asks the container's exception strategy.
 * </ul>
 *
 * <p>Spring keeps this decision private, so this class looks for the member that each rule has
 * added. The version in the manifest would not do: an application that merges its jars into one
 * loses it. {@code SwitchedCallsTest} compares the result with Spring's own container.
 */
final class InvalidListenerRule {
  private static final String STRATEGY_FIELD = "exceptionStrategy";
  private static final boolean SEARCHES_ALL_CAUSES =
      springsConsumerHas("causeContainsNoSuchMethod");

  private InvalidListenerRule() {}

  /** Returns whether Spring's consumer stops if the error handler lets this failure pass. */
  static boolean matches(Throwable failure, AbstractMessageListenerContainer container) {
    if (!ListenerFailures.isOfListener(failure)) {
      return false;
    }
    Object strategy = strategyOf(container);
    if (strategy != null) {
      return Boolean.TRUE.equals(BootBeans.call(strategy, "isFatal", failure));
    }
    Stream<Throwable> causes = ListenerFailures.causes(failure).skip(1);
    return (SEARCHES_ALL_CAUSES ? causes : causes.limit(1))
        .anyMatch(NoSuchMethodException.class::isInstance);
  }

  /** The type of the strategy differs between the versions that have one. */
  private static @Nullable Object strategyOf(AbstractMessageListenerContainer container) {
    var fields = new DirectFieldAccessor(container);
    return fields.isReadableProperty(STRATEGY_FIELD)
        ? fields.getPropertyValue(STRATEGY_FIELD)
        : null;
  }

  private static boolean springsConsumerHas(String method) {
    return Stream.of(SimpleMessageListenerContainer.class.getDeclaredClasses())
        .anyMatch(each -> ClassUtils.hasAtLeastOneMethodWithName(each, method));
  }
}
