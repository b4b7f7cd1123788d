package io.floatvalve.spring.internal.container;

import java.util.stream.Stream;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * Carries an outage failure past Spring's retry interceptors, which would use up their attempts and
 * then pass a good message to their recoverer. To them, the call seems to succeed. All other
 * advices see the exception, so that a transaction is still rolled back.
 */
final class OutageAdvices {
  private static final MethodInterceptor HIDE = OutageAdvices::hide;
  private static final MethodInterceptor RETHROW = OutageAdvices::rethrow;

  private OutageAdvices() {}

  static Advice[] addTo(Advice[] chain) {
    return Stream.of(chain)
        .flatMap(
            each ->
                each.getClass().getName().endsWith("RetryOperationsInterceptor")
                    ? Stream.of(RETHROW, each, HIDE)
                    : Stream.of(each))
        .toArray(Advice[]::new);
  }

  private static @Nullable Object hide(MethodInvocation invocation) throws Throwable {
    try {
      return invocation.proceed();
    } catch (RuntimeException e) {
      ListenerCall call = ListenerCall.of(invocation.getArguments()[0]);
      if (call == null || !call.recordIfOutage(e)) {
        throw e;
      }
      return null;
    }
  }

  private static @Nullable Object rethrow(MethodInvocation invocation) throws Throwable {
    Object result = invocation.proceed();
    ListenerCall call = ListenerCall.of(invocation.getArguments()[0]);
    RuntimeException outage = call == null ? null : call.outage();
    if (outage != null) {
      throw outage;
    }
    return result;
  }
}
