package io.floatvalve.internal.consume.failure;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

final class FailureReasonTest {
  private static String reason(Throwable failure) {
    return FailureDecision.failed(failure).reason();
  }

  @Test
  void rootCause_comesFirst() {
    IOException root = new IOException("reset");

    assertThat(reason(root)).isEqualTo("java.io.IOException: reset");
    assertThat(reason(new IllegalStateException("cannot bill", new Exception("call", root))))
        .isEqualTo(
            "java.io.IOException: reset (wrapped in java.lang.IllegalStateException: cannot bill)");
    assertThat(reason(new RuntimeException(root)))
        .isEqualTo("java.io.IOException: reset (wrapped in java.lang.RuntimeException)");
  }

  @Test
  void fieldOfAJsonError_comesFirst() {
    String text =
        "not a valid `int` (through reference chain:"
            + " a.Order[\"items\"]->java.lang.Object[][2]->a.Item[\"price\"])";

    assertThat(
            FailureDecision.unreadable(new IOException(text, new ArithmeticException("x")))
                .reason())
        .startsWith("cannot be decoded: field items[2].price: java.lang.ArithmeticException: x");
  }

  @Test
  void circularCauses_end() {
    Exception first = new Exception("first");
    first.initCause(new Exception("second", first));

    assertThat(reason(first)).contains("first");
  }
}
