package shop;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.spring.JsonCodecs;
import java.math.BigDecimal;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Spring Boot 3 selects the version of jackson-annotations, which Jackson 3 uses too. */
final class JsonCodecTest {
  static final class Extras {
    private final Map<String, Object> all = Map.of("a", new BigDecimal("0.123456789012345678"));

    @JsonAnyGetter
    Map<String, Object> all() {
      return all;
    }
  }

  /** Older versions of Jackson 2 find an any-getter and the type of a number in other ways. */
  @Test
  void mapperOfThisVersion_writesAnAnyGetter_andKeepsAllDigits() throws Exception {
    JsonCodecs json = JsonCodecs.using(JsonConverter.ownMapper());

    Object read = json.of(Map.class).decode(json.of(Extras.class).encode(new Extras()));

    assertThat(read).isEqualTo(new Extras().all());
  }

  @Test
  void jsonCodec_runsWithTheLibrariesOfSpringBoot() {
    JsonCodec<Order> codec = JsonCodec.of(Order.class);

    assertThat(codec.decode(codec.encode(new Order("Zoë")))).isEqualTo(new Order("Zoë"));
  }
}
