package io.floatvalve.pulsar.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.apache.pulsar.client.api.PulsarClientException;
import org.junit.jupiter.api.Test;

class ClientErrorsTest {
  private static final int MAX_LENGTH = 500;

  @Test
  void description_isOneLineWithTheExceptionType() {
    assertThat(ClientErrors.describe(new PulsarClientException("closed:\n  by the broker ")))
        .isEqualTo("PulsarClientException: closed: by the broker");
    assertThat(ClientErrors.describe(new IllegalStateException()))
        .isEqualTo("IllegalStateException");
    assertThat(ClientErrors.describe(new IllegalStateException(" ")))
        .isEqualTo("IllegalStateException");
    assertThat(ClientErrors.describe(null)).isEqualTo("unknown cause");
  }

  /** The text comes from the server, and can have any length. */
  @Test
  void longDescription_isShortened() {
    String name = "IllegalStateException: ";
    String fits = "x".repeat(MAX_LENGTH - name.length());

    assertThat(ClientErrors.describe(new IllegalStateException(fits))).isEqualTo(name + fits);
    assertThat(ClientErrors.describe(new IllegalStateException(fits + "xx")))
        .isEqualTo(name + fits + "…");
  }

  @Test
  void cause_isFoundInsideTheExceptionsOfFutures() {
    Exception cause = new IllegalStateException("the cause");

    assertThat(ClientErrors.cause(new CompletionException(new ExecutionException(cause))))
        .isSameAs(cause);
    assertThat(ClientErrors.cause(cause)).isSameAs(cause);
    assertThat(ClientErrors.cause(null))
        .hasMessage("Pulsar's client returned neither a result nor an exception");
  }
}
