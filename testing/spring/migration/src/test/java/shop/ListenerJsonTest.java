package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.BothLibraries.got;

import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.OffsetDateTime;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.core.Message;
import shop.BothLibraries.Dead;

/** What a listener reads with the mapper of each version of Spring Boot. */
@NeedsRabbit
final class ListenerJsonTest {
  record Bill(String id, int amount, OffsetDateTime due) {}

  static class Listeners {
    @FloatvalveListener("bill")
    void bill(Bill value) {
      got(value);
    }
  }

  @Test
  void foreignJson_givesTheRightValueOrADeadLetter(RabbitNode broker) throws Exception {
    try (BothLibraries both = new BothLibraries(broker, Listeners.class)) {
      assertThat(send(both, "{'Id':'1','Amount':2,'Due':'2026-03-01T00:30:00+01:00'}"))
          .isEqualTo(new Bill("1", 2, OffsetDateTime.parse("2026-03-01T00:30+01:00")));
      assertThat(((Dead) send(both, "{'id':'1','amount':19.99}")).reason())
          .contains("Bill.amount")
          .doesNotContain("19.99");
      assertThat(((Dead) send(both, "{'id':'1','total':2}")).reason())
          .contains("Bill.amount", "missing");
      assertThat(send(both, "{'_id':'1','amount':2.0,'due':1772359200000}"))
          .isEqualTo(new Bill("1", 2, OffsetDateTime.parse("2026-03-01T10:00Z")));
    }
  }

  private static Object send(BothLibraries both, String json) throws InterruptedException {
    return both.toFloatvalve("bill", new Message(json.replace('\'', '"').getBytes(UTF_8)));
  }
}
