package io.floatvalve.internal.codec;

/** An error whose text has no part of the payload. Jackson wraps it, with the path of the field. */
public final class RuleViolation extends RuntimeException {
  private static final long serialVersionUID = 1;

  public RuleViolation(String problem) {
    super(problem, null, true, false);
  }
}
