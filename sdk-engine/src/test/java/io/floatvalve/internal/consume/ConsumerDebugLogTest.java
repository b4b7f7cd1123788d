package io.floatvalve.internal.consume;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Delivery;
import io.floatvalve.internal.consume.limits.LimitChangeLog;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.net.ConnectException;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import org.slf4j.simple.SimpleLogger;

/** Tests of the debug lines about the prefetch and backing off. */
@Isolated // it replaces System.err and changes log levels
final class ConsumerDebugLogTest extends ConsumerFixture {
  private final ByteArrayOutputStream log = new ByteArrayOutputStream();
  private final PrintStream standardError = System.err;

  @BeforeEach
  void captureDebugLines() throws ReflectiveOperationException {
    System.setErr(new PrintStream(log, true, UTF_8));
    setLevel(Level.DEBUG);
  }

  @AfterEach
  void restoreTheLog() throws ReflectiveOperationException {
    setLevel(Level.WARN);
    System.setErr(standardError);
  }

  /** slf4j-simple has no method that changes the level of an existing logger. */
  private static void setLevel(Level level) throws ReflectiveOperationException {
    Field field = SimpleLogger.class.getDeclaredField("currentLogLevel");
    field.setAccessible(true);
    field.setInt(LoggerFactory.getLogger(LimitChangeLog.class), level.toInt());
  }

  private void awaitLine(String regex) {
    await()
        .atMost(LIMIT)
        .untilAsserted(
            () -> assertThat(log.toString(UTF_8)).containsPattern("consumer 'orders': " + regex));
  }

  @Test
  void adaptivePrefetch_isLoggedWithTheReasonOfEachChange() {
    Semaphore permits = new Semaphore(0);
    broker.publish(100);

    consumer().concurrency(1).start(delivery -> permits.acquire());

    awaitLine("prefetch 0 -> 4, because the speed of the handlers is not known yet");
    awaitLine("prefetch 4 -> 2, because the handlers make no progress");
    permits.release(100);
  }

  @Test
  void fixedPrefetch_isLoggedAsALimitOfUnacknowledgedMessages() {
    consumer().prefetch(7).start(delivery -> {});

    awaitLine("unacknowledged limit none -> 7, because it follows the settings");
  }

  @Test
  void outage_isLoggedFromTheFirstCutToTheRecovery() {
    AtomicBoolean down = new AtomicBoolean(true);
    broker.publish(500);
    consumer()
        .concurrency(4)
        .backOffOn(ConnectException.class)
        .start(
            delivery -> {
              if (down.get()) {
                throw new ConnectException("caused by the test");
              }
            });

    awaitLine("handler limit 4 -> 3, because calls fail with an exception that matches backOffOn");
    awaitLine("pause in ms 0 -> [0-9]+, because calls fail");
    awaitLine("unacknowledged limit [^ ]+ -> 1, because one message is enough");
    down.set(false);

    awaitLine("handler limit 1 -> 2, because calls succeed");
  }

  @Test
  void windowOfRetries_isLogged() {
    broker.publish(1);

    consumer().start(Delivery::retry);

    awaitLine("retries: confirm window 0 -> 16 messages, because [a-z]");
  }

  @Test
  void requestedPause_isLogged() {
    broker.publish(1);

    consumer()
        .backOffOn(ConnectException.class)
        .start(
            delivery -> {
              delivery.retryAfter(Duration.ofHours(1));
              throw new ConnectException("caused by the test");
            });

    awaitLine("pause in ms 0 -> 3600000, because the handler has called retryAfter");
  }
}
