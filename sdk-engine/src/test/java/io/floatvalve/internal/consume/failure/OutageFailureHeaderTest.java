package io.floatvalve.internal.consume.failure;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.BackOffRule.OutageFailure;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class OutageFailureHeaderTest {
  /** Earlier releases read any hexadecimal number, and write only odd ones. */
  @ParameterizedTest
  @CsvSource({"1f3b, false", "1f3a, true", "ffffffffffffffff, false", "fffffffffffffffe, true"})
  void evenNumber_marksAMessageThatKeepsFailing(String number, boolean keepsFailing) {
    OutageFailure read = OutageFailureHeader.read(number + "@1700000000000000");

    assertThat(read.keepsFailing()).isEqualTo(keepsFailing);
    assertThat(read.message()).isEqualTo(Long.parseUnsignedLong(number, 16) | 1);
    assertThat(OutageFailureHeader.write(read)).matches(number + "@\\d{16}");
  }
}
