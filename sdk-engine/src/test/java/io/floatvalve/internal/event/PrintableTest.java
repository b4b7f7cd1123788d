package io.floatvalve.internal.event;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PrintableTest {
  @ParameterizedTest
  @ValueSource(strings = {"bad token\n at [Source]", "duplicate\n  Detail: a\n\tHint: b", "end\n"})
  void exceptionWithIndentedLines_isLoggedItself(String text) {
    var failure = new IllegalStateException("outer", new IllegalArgumentException(text));

    assertThat(Printable.cause(failure)).isSameAs(failure);
  }

  @ParameterizedTest
  @ValueSource(strings = {"a\nERROR", "a\n b\nERROR", "a\n \rERROR", "a\n\n", "a\n \bERROR"})
  void otherException_isEscapedWithThoseThatItSuppresses(String text) {
    var failure = new IllegalStateException(text);
    var rollback = new IllegalArgumentException("rollback\nfailed");
    failure.addSuppressed(rollback);
    assertThat(Printable.cause(new IllegalStateException(text))).hasMessageNotContaining("\n");
    rollback.addSuppressed(failure);

    assertThat(Printable.cause(failure).getSuppressed())
        .extracting(Throwable::getMessage)
        .containsExactly("java.lang.IllegalArgumentException: rollback\\nfailed");
  }
}
