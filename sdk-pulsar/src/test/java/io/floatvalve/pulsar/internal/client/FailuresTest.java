package io.floatvalve.pulsar.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.apache.pulsar.client.api.PulsarClientException;
import org.junit.jupiter.api.Test;

class FailuresTest {
  private static final int MAX_LENGTH = 500;

  @Test
  void description_isOneLineWithTheExceptionType() {
    assertThat(Failures.describe(new PulsarClientException("closed:\n  by the broker ")))
        .isEqualTo("PulsarClientException: closed: by the broker");
    assertThat(Failures.describe(new IllegalStateException())).isEqualTo("IllegalStateException");
    assertThat(Failures.describe(new IllegalStateException(" ")))
        .isEqualTo("IllegalStateException");
    assertThat(Failures.describe(null)).isEqualTo("unknown cause");
  }

  /** The text comes from the server, and can have any length. */
  @Test
  void longDescription_isShortened() {
    String name = "IllegalStateException: ";
    String fits = "x".repeat(MAX_LENGTH - name.length());

    assertThat(Failures.describe(new IllegalStateException(fits))).isEqualTo(name + fits);
    assertThat(Failures.describe(new IllegalStateException(fits + "xx")))
        .isEqualTo(name + fits + "…");
  }

  @Test
  void cause_isFoundInsideTheExceptionsOfFutures() {
    Exception cause = new IllegalStateException("the cause");

    assertThat(Failures.cause(new CompletionException(new ExecutionException(cause))))
        .isSameAs(cause);
    assertThat(Failures.cause(cause)).isSameAs(cause);
    assertThat(Failures.cause(null))
        .hasMessage("Pulsar's client returned neither a result nor an exception");
  }
}
