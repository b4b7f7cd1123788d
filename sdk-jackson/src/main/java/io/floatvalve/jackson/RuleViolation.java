package io.floatvalve.jackson;

import tools.jackson.databind.DatabindException;

/** An error whose text has no part of the payload. Jackson adds the path of the field. */
final class RuleViolation extends DatabindException {
  private static final long serialVersionUID = 1;

  RuleViolation(String problem) {
    super(problem);
  }
}
