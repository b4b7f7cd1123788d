package io.floatvalve.internal.util;

import static org.assertj.core.api.Assertions.assertThat;

import javax.net.ssl.SSLHandshakeException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TlsFailureTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "No name matching a.example found",
        "No subject alternative DNS name matching localhost found.",
        "(certificate_unknown) No subject alternative DNS name matching localhost found."
      })
  void certificateOfAnotherHost_isExplainedOnEveryJdk(String message) {
    assertThat(TlsFailure.explain(new SSLHandshakeException(message)))
        .isEqualTo("the broker's certificate is for another host (" + message + ")");
  }
}
