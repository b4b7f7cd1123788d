package io.floatvalve.internal.publish;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Message;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Checks that a publisher writes the changes of its confirm window to the debug log. */
@Isolated // replaces System.err, and changes the level of a logger
final class WindowLogTest {
  private final ByteArrayOutputStream log = new ByteArrayOutputStream();
  private final FakePublishBroker broker = new FakePublishBroker();
  private final Publishers publishers = new Publishers(broker, event -> {});

  @Test
  void changeOfTheWindow_isLoggedWithItsReason() throws Exception {
    broker.hasQuotas = true;
    Logger logger = LoggerFactory.getLogger(PeriodicChecks.class);
    // slf4j-simple has no method that changes a level.
    Field level = logger.getClass().getDeclaredField("currentLogLevel");
    level.setAccessible(true);
    int originalLevel = level.getInt(logger);
    PrintStream originalErr = System.err;
    try {
      level.setInt(logger, Level.DEBUG.toInt());
      System.setErr(new PrintStream(log, true, UTF_8));
      PublisherEngine publisher = new BytesPublisherBuilder(publishers).openEngine();
      awaitLog("publisher 'q': confirm window 0 -> 16 messages, because there is no recent");

      for (int i = 0; i < 100; i++) {
        var unused = publisher.publish(Message.of(new byte[1]));
      }
      broker.confirm(16);

      // On a slow machine, the confirm ends a period, and the measured rate is the reason.
      awaitLog("publisher 'q': confirm window 16 -> \\d+ messages, because \\w+");
    } finally {
      publishers.closeWithin(Duration.ZERO);
      System.setErr(originalErr);
      level.setInt(logger, originalLevel);
    }
  }

  private void awaitLog(String pattern) {
    await().untilAsserted(() -> assertThat(log.toString(UTF_8)).containsPattern(pattern));
  }
}
