import static org.junit.jupiter.api.Assertions.assertEquals;

import io.floatvalve.Codec;
import io.floatvalve.test.InMemoryMessaging;
import org.junit.jupiter.api.Test;

/** A test that a reader adds to the project of the manual's first page. */
final class FirstTest {
  @Test
  void publishedMessage_isInItsQueue() {
    try (var messaging = InMemoryMessaging.create()) {
      messaging.publisher("orders", Codec.text()).open().publish("first");

      assertEquals(1, messaging.messages("orders").size());
    }
  }
}
