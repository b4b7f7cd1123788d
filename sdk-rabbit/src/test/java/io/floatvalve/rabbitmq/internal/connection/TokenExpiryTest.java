package io.floatvalve.rabbitmq.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.Base64;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class TokenExpiryTest {
  @ParameterizedTest
  @ValueSource(
      strings = {"{'exp':1800000000}", "{'act':{'exp':1},'exp':1800000000}", "{'exp':1.8e9}"})
  void token_endsAtItsOwnClaim(String claims) {
    byte[] json = claims.replace('\'', '"').getBytes(UTF_8);
    String token = "a." + Base64.getUrlEncoder().withoutPadding().encodeToString(json) + ".c";

    assertThat(TokenExpiry.of(token)).isEqualTo(Instant.ofEpochSecond(1_800_000_000));
  }

  @ParameterizedTest
  @ValueSource(strings = {"guest", "a.b.c", "my.long.password", "a.e30.c"})
  void otherPassword_neverEnds(String password) {
    assertThat(TokenExpiry.of(password)).isEqualTo(Instant.MAX);
  }
}
