package io.floatvalve.internal.base;

/** A delivery that remembers its trace, because its failure is logged after the span has ended. */
public interface TracedDelivery {
  void setTraceId(String traceId);

  /** Returns whether the handler creates the consumer span, so that an interceptor must not. */
  boolean isTracedByHandler();
}
