package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Message;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class AwaitIdleInOutageTest {
  private volatile boolean down;

  @Test
  void awaitIdle_skipsThePausesOfAnOutage() throws Exception {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      AtomicInteger calls = new AtomicInteger();
      messaging
          .consumer("orders")
          .backOffOn(ConnectException.class)
          .start(
              delivery -> {
                if (calls.incrementAndGet() < 20) {
                  throw new ConnectException();
                }
              });
      messaging.publisher("orders").open().publish(new byte[1]);

      messaging.awaitIdle();

      assertThat(calls).hasValue(20);
      assertThat(messaging.messages("orders")).isEmpty();
    }
  }

  @Test
  void hundredsOfMessages_becomeDeadLettersAfterMaxOutageIsSkipped() {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      var builder = messaging.consumer("orders", Codec.text()).maxOutage(Duration.ofHours(2));
      start(builder.orderedBy(message -> text(message)));
      down = true;
      publish(messaging, IntStream.range(0, 200).mapToObj(i -> "a" + i).toArray(String[]::new));
      messaging.awaitIdle();

      messaging.skipMaxOutage();
      messaging.awaitIdle();

      assertThat(messaging.messages("dead")).hasSize(200);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void maxOutage_endsOnlyWhenTheTestSkipsIt(boolean ordered) {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      var builder = messaging.consumer("orders", Codec.text()).maxOutage(Duration.ofHours(2));
      start(ordered ? builder.ordered() : builder);
      publish(messaging, "bad", "good");
      messaging.awaitIdle();
      assertThat(messaging.messages("dead")).isEmpty();

      messaging.skipMaxOutage();
      down = true;
      publish(messaging, "later");
      messaging.awaitIdle();

      assertThat(messaging.messages("dead")).map(AwaitIdleInOutageTest::text).containsOnly("bad");
      down = false;
      messaging.awaitIdle();
      assertThat(messaging.messages("orders")).isEmpty();
    }
  }

  /** The many successes make the consumer delay the message of the host that is down. */
  @Test
  void awaitIdle_skipsTheDelayOfOneKey_besideBadMessagesWithoutADelay() {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      messaging
          .consumer("orders", Codec.text())
          .orderedBy(AwaitIdleInOutageTest::text)
          .backOffOn(ConnectException.class)
          .start(
              delivery -> {
                if (delivery.value().startsWith("bad")
                    || (down && delivery.value().equals("host"))) {
                  throw new ConnectException();
                }
              });
      down = true;
      publish(messaging, "host");
      publish(messaging, IntStream.range(0, 50).mapToObj(i -> "a" + i).toArray(String[]::new));
      messaging.awaitIdle();
      publish(messaging, "bad1", "bad2");
      messaging.awaitIdle();

      down = false;
      messaging.awaitIdle();

      assertThat(messaging.messages("orders"))
          .map(AwaitIdleInOutageTest::text)
          .containsOnly("bad1", "bad2");
    }
  }

  private static String text(Message message) {
    return new String(message.payload(), StandardCharsets.UTF_8);
  }

  private static void publish(InMemoryMessaging messaging, String... values) {
    messaging.publisher("orders", Codec.text()).open().publishAll(List.of(values));
  }

  private void start(ConsumerBuilder<String> builder) {
    builder
        .backOffOn(ConnectException.class)
        .deadLetter("dead")
        .start(
            delivery -> {
              if (down || delivery.value().equals("bad")) {
                throw new ConnectException();
              }
            });
  }

  @RepeatedTest(20)
  void badMessageAmongGoodOnes_isADeadLetterOnlyAfterMaxOutage(RepetitionInfo run) {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      ConsumerBuilder<String> builder = messaging.consumer("orders", Codec.text());
      start(
          run.getCurrentRepetition() % 2 == 0
              ? builder
              : builder.orderedBy(AwaitIdleInOutageTest::text).maxOutage(Duration.ofHours(2)));
      List<String> values = new ArrayList<>(List.of("a", "b", "c", "d", "e"));
      values.add(run.getCurrentRepetition() % 6, "bad");
      publish(messaging, values.toArray(String[]::new));

      messaging.awaitIdle();
      assertThat(messaging.messages("orders")).map(AwaitIdleInOutageTest::text).containsOnly("bad");
      messaging.skipMaxOutage();
      messaging.awaitIdle();

      assertThat(messaging.messages("orders")).isEmpty();
      assertThat(messaging.messages("dead"))
          .map(AwaitIdleInOutageTest::text)
          .containsExactly("bad");
    }
  }

  @RepeatedTest(10)
  void messageInAnOutage_staysInItsQueue_untilTheServiceReturns(RepetitionInfo run) {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      ConsumerBuilder<String> builder = messaging.consumer("orders", Codec.text());
      start(
          run.getCurrentRepetition() % 2 == 0
              ? builder
              : builder.ordered().maxOutage(Duration.ofHours(2)));
      publish(messaging, "before");
      messaging.awaitIdle();
      down = true;
      publish(messaging, "waiting");

      messaging.awaitIdle();

      assertThat(messaging.messages("orders"))
          .map(AwaitIdleInOutageTest::text)
          .containsExactly("waiting");
      down = false;
      messaging.awaitIdle();
      assertThat(messaging.messages("orders")).isEmpty();
      assertThat(messaging.messages("dead")).isEmpty();
    }
  }

  @RepeatedTest(10)
  void openBatch_startsWithAllItsMessages() {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      List<Integer> sizes = new CopyOnWriteArrayList<>();
      messaging
          .consumer("orders")
          .startBatch(100, Duration.ofMinutes(1), batch -> sizes.add(batch.size()));
      publish(messaging, Collections.nCopies(30, "a").toArray(String[]::new));

      messaging.awaitIdle();

      assertThat(sizes).containsExactly(30);
    }
  }
}
