package io.floatvalve.spring.internal.container;

import io.floatvalve.internal.util.DisconnectSigns;
import io.floatvalve.spring.internal.connection.BootBeans;
import java.io.EOFException;
import java.net.SocketException;
import java.sql.SQLException;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.ImmediateRequeueAmqpException;
import org.springframework.amqp.rabbit.listener.AbstractMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.util.ClassUtils;

/**
 * Interprets the exceptions of Spring's container. Some are known only by their simple names,
 * because their packages differ between the versions of spring-rabbit.
 */
final class ListenerFailures {
  private static final int MAX_CAUSES = 100;
  private static final String STRATEGY = "exceptionStrategy";

  /** The later releases of spring-rabbit 3.2 do, and earlier ones look only at the direct cause. */
  private static final boolean SEARCHES_ALL_CAUSES =
      Stream.of(SimpleMessageListenerContainer.class.getDeclaredClasses())
          .anyMatch(
              each -> ClassUtils.hasAtLeastOneMethodWithName(each, "causeContainsNoSuchMethod"));

  private ListenerFailures() {}

  private static Stream<Throwable> causes(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, DisconnectSigns::causeOf).limit(MAX_CAUSES);
  }

  private static boolean is(String name, Throwable failure) {
    return failure instanceof AmqpException && failure.getClass().getSimpleName().equals(name);
  }

  static boolean isCausedByStop(Throwable failure) {
    return is("MessageRejectedWhileStoppingException", failure);
  }

  /** Spring AMQP and Spring Messaging each have an exception of this name. */
  static boolean isOfConversion(Throwable failure) {
    return unwrap(failure).getClass().getSimpleName().equals("MessageConversionException");
  }

  static boolean stopsContainer(Throwable failure) {
    return failure instanceof Error || is("FatalListenerExecutionException", failure);
  }

  /**
   * Returns whether Spring's consumer stops if the error handler lets this failure pass. Newer
   * versions of spring-rabbit ask a strategy, whose type differs between them.
   */
  static boolean showsInvalidListener(
      Throwable failure, AbstractMessageListenerContainer container) {
    if (!is("ListenerExecutionFailedException", failure)) {
      return false;
    }
    var fields = new DirectFieldAccessor(container);
    Object strategy =
        fields.isReadableProperty(STRATEGY) ? fields.getPropertyValue(STRATEGY) : null;
    return strategy == null
        ? causes(failure)
            .limit(SEARCHES_ALL_CAUSES ? MAX_CAUSES : 2)
            .anyMatch(NoSuchMethodException.class::isInstance)
        : Boolean.TRUE.equals(BootBeans.call(strategy, "isFatal", failure));
  }

  /** The outermost exception that asks for a requeue or a reject decides. */
  static boolean requeues(Throwable failure, boolean byDefault) {
    return causes(failure)
        .filter(
            each ->
                each instanceof ImmediateRequeueAmqpException
                    || each instanceof AmqpRejectAndDontRequeueException)
        .findFirst()
        .map(ImmediateRequeueAmqpException.class::isInstance)
        .orElse(byDefault);
  }

  /** Returns the application's own exception, for the log and for {@code explain()}. */
  static Throwable unwrap(Throwable failure) {
    return causes(failure)
        .filter(
            each ->
                each.getCause() == null
                    || !(is("ListenerExecutionFailedException", each)
                        || is("AmqpRejectAndDontRequeueException", each)))
        .findFirst()
        .orElse(failure);
  }

  /** Pools report a connection that they have closed without an SQL state. */
  static boolean mayBeLostConnection(Throwable failure) {
    return causes(failure)
        .anyMatch(
            each ->
                each instanceof SocketException
                    || each instanceof EOFException
                    || (each instanceof SQLException sql
                        && (sql.getSQLState() == null || sql.getSQLState().matches("(08|57P).*"))));
  }
}
