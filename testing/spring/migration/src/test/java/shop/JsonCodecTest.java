package shop;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.jackson.JsonCodec;
import org.junit.jupiter.api.Test;

/** Spring Boot 3 selects the version of jackson-annotations, which Jackson 3 uses too. */
final class JsonCodecTest {
  @Test
  void jsonCodec_runsWithTheLibrariesOfSpringBoot() {
    JsonCodec<Order> codec = JsonCodec.of(Order.class);

    assertThat(codec.decode(codec.encode(new Order("Zoë")))).isEqualTo(new Order("Zoë"));
  }
}
