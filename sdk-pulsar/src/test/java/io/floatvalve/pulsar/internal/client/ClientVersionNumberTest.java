package io.floatvalve.pulsar.internal.client;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ClientVersionNumberTest {
  @ParameterizedTest
  @CsvSource({
    "4.0.11, true",
    "4.1.3, true",
    "4.2.4, true",
    "4.2.5, false",
    "4.2.10, false",
    "4.3.0, false",
    "4.2.5-SNAPSHOT, true",
    "'', true"
  })
  void permitsOfChunks_areReplacedOnlyIfTheClientMayLoseThem(String version, boolean loses) {
    assertThat(ClientVersion.losesPermitsOfChunks(version)).isEqualTo(loses);
  }
}
