package io.floatvalve.test;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** The manual's test of a blocked key. */
final class BlockedKeyTest {
  @Test
  void otherKeysContinue_andTheBlockedOneKeepsItsOrder() throws InterruptedException {
    try (var messaging = InMemoryMessaging.create()) {
      var locked = new AtomicBoolean(true);
      var billed = new LinkedBlockingQueue<String>();
      messaging
          .consumer("orders", Codec.text())
          .orderedBy(Message::key)
          .start(
              delivery -> {
                if (delivery.value().equals("Ada 1") && locked.get()) {
                  throw new IllegalStateException("the account is locked");
                }
                billed.add(delivery.value());
              });

      var orders = messaging.publisher("orders", Codec.text()).open();
      orders.publish("Ada 1", message -> message.key("Ada"));
      orders.publish("Ada 2", message -> message.key("Ada"));
      orders.publish("Bob 1", message -> message.key("Bob"));
      assertThat(billed.poll(10, SECONDS)).isEqualTo("Bob 1"); // Ada's orders wait

      locked.set(false);
      messaging.awaitIdle(); // skips the delay before the next attempt
      assertThat(billed).containsExactly("Ada 1", "Ada 2");
    }
  }

  @Test
  void page_showsTheTestedCode() throws IOException {
    String page = Files.readString(Path.of("../docs/testing.md"));
    String fence = "```java";
    int start = page.indexOf(fence, page.indexOf("## Test a blocked key")) + fence.length();

    assertThat(Files.readString(Path.of("src/test/java/io/floatvalve/test/BlockedKeyTest.java")))
        .containsIgnoringWhitespaces(page.substring(start, page.indexOf("```", start)));
  }
}
