package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.simulation.broker.QueueRules;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What an ordered consumer reports about failing messages. Unless a test says so, the first fails.
 */
final class BlockedKeyFindingTest {
  private static final String BLOCKED = "waiting-for-retry";
  private static final int PER_SECOND = 20;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private Instance instance;
  private Predicate<Delivery<?>> fails = each -> number(each) == 0;
  private IntFunction<String> keyOf = number -> "customer-" + (100 + number % 100);
  private int published;

  @ParameterizedTest
  @ValueSource(ints = {1, 5})
  void failingKey_isNamedAfter30Seconds_untilItsMessageSucceeds(int batchSize) {
    time.broker.rules(new QueueRules(50.2, QueueRules.NO_LIMIT, true, false));
    byKey().startBatch(batchSize, Duration.ZERO, batch -> batch.forEach(this::handle));

    assertThat(firstFindings(29)).containsOnly("");
    firstFindings(2);
    assertThat(instance.explain())
        .containsSubsequence(
            "a key has been blocked for 31 s, with 6 messages waiting",
            "Key: customer-100\n",
            "attempt 3 failed for ",
            "the last error: java.lang.ArithmeticException",
            "the exception of the handler or the codec",
            "set deadLetter")
        .doesNotContain("secret");
    assertThat(firstFindings(100)).containsOnly(BLOCKED);
    assertThat(time.broker.consumerTimeouts()).isEqualTo(2);
    assertThat(instance.explain()).doesNotContain("What to do: make the handler faster");
    assertThat(instance.metrics().toString()).contains(BLOCKED).doesNotContain("customer-100");

    fails = each -> false;
    firstFindings(30);
    assertThat(firstFindings(10)).containsOnly("");
  }

  @Test
  void ofSeveralKeys_theOneThatIsBlockedLongestIsNamed() {
    fails = each -> number(each) == 57 || number(each) == 103;
    byKey().start(this::handle);

    firstFindings(40);

    assertThat(instance.explain()).contains("Key: customer-157\n", "2 keys are blocked");
  }

  @Test
  void keyWhoseMessagesAreAllDeadLettered_staysBlocked() {
    fails = each -> number(each) % 100 == 0;
    byKey().deadLetter("dead").maxAttempts(3).start(this::handle);

    firstFindings(31);

    assertThat(firstFindings(40)).containsOnly(BLOCKED);
  }

  @Test
  void keyThatFailsAgainAfterADeadLetter_startsANewCount() {
    keyOf = number -> number == 0 || number >= 40 * PER_SECOND ? "bad" : "order-" + number;
    fails = each -> keyOf.apply(number(each)).equals("bad");
    byKey().deadLetter("dead").maxAttempts(3).start(this::handle);
    firstFindings(71);

    assertThat(instance.explain()).contains("a key has been blocked for 31 s", "Key: bad\n");
  }

  @Test
  void keyThatAnotherInstanceHasRepaired_isForgotten() {
    time.broker.rules(new QueueRules(QueueRules.DEFAULT_TIMEOUT, QueueRules.NO_LIMIT, true, false));
    byKey().start(this::handle);
    firstFindings(1);
    Instance other = time.broker.connect();
    other.consumer("q").start(each -> {});
    instance.network.cut(1);
    Time.sleep(180);
    other.close();

    fails = each -> number(each) == 100;

    assertThat(firstFindings(25)).doesNotContain(BLOCKED);
    assertThat(firstFindings(15)).endsWith(BLOCKED);
  }

  @Test
  void retryThatIsALongJob_blocksNoKey() {
    byKey()
        .start(
            each -> {
              if (each.attempt() == 1) {
                handle(each);
              } else {
                Time.sleep(45);
              }
            });

    firstFindings(40);

    assertThat(instance.explain()).doesNotContain("has been blocked");
  }

  @Test
  void keysWithDeadHosts_areReported() {
    fails = each -> number(each) % 5 == 4;
    byKey().backOffOn(ArithmeticException.class).start(this::handle);

    firstFindings(45);

    assertThat(instance.explain()).contains("20 keys are blocked");
  }

  @Test
  void outage_isBlamedOnNoKey() {
    keyOf = number -> "customer-" + number % 2;
    fails = each -> true;
    byKey().backOffOn(ArithmeticException.class).start(this::handle);

    assertThat(firstFindings(90)).endsWith("backing-off");
    assertThat(instance.explain()).doesNotContain("has been blocked");
  }

  @Test
  void keyWithTooManyMessages_isBlamedOnNeitherThePrefetchNorTheHandlers() {
    blockOneKey(12_000, 1);
    byKey().prefetch(50).start(this::handle);

    firstFindings(45);

    assertThat(instance.explain())
        .contains("a key has been blocked", "Key: bad\n", "has reached its limit")
        .doesNotContain("higher prefetch", "handlers are slow");
  }

  @Test
  void keyThatFillsTheMemoryLimit_getsTheAdviceToRaiseIt() {
    blockOneKey(200, 10_000);
    byKey().prefetch(50).memoryLimit(1 << 20).start(this::handle);

    firstFindings(45);

    assertThat(instance.explain())
        .contains("To let other keys pass, raise memoryLimit")
        .doesNotContain("higher prefetch");
  }

  @Test
  void totalOrder_namesTheError() {
    consumer().ordered().start(this::handle);

    firstFindings(31);

    assertThat(instance.health().findings())
        .filteredOn(each -> each.code().equals(BLOCKED))
        .singleElement()
        .asString()
        .contains("the consumer has been blocked for 31 s", "ArithmeticException");
  }

  @Test
  void key_isEscapedAndShortened() {
    keyOf = number -> number % 10 == 0 ? "a\n<b>" + "x".repeat(10_000) : "good";
    byKey().start(this::handle);

    firstFindings(31);

    assertThat(instance.explain()).contains("Key: a\\n<b>" + "x".repeat(95) + "...\n");
  }

  @Test
  void key_isShownOnlyByExplain() {
    List<Event> events = new ArrayList<>();
    instance = time.broker.connect(MessagingSettings.DEFAULTS.plusListener(events::add));
    instance
        .consumer("q")
        .orderedBy(any -> "one\u2028secret\r\nsecret")
        .start(each -> Time.sleep(45));

    firstFindings(1);
    Time.sleep(40);

    assertThat(instance.explain()).contains("Key: one");
    assertThat(instance.health().toString()).contains("its key").doesNotContain("secret");
    assertThat(events)
        .filteredOn(each -> each.type() == Event.Type.STALLED)
        .asString()
        .contains("its key")
        .doesNotContain("secret");
  }

  @Test
  void failingMessagesWithNoneBehindThem_areNoFinding() {
    fails = each -> number(each) < 60 && number(each) % 5 == 0;
    keyOf = number -> "order-" + number;
    byKey().start(this::handle);

    assertThat(firstFindings(90)).containsOnly("");
  }

  @Test
  void everyTenthMessageFailingOnceOrTwice_isNoFinding() {
    keyOf = number -> "customer-" + number % 101;
    fails = each -> number(each) % 10 == 0 && each.attempt() <= 1 + number(each) / 10 % 2;
    byKey().start(this::handle);

    assertThat(firstFindings(120)).containsOnly("");
  }

  @Test
  void overloadedKeyWithSomeFailures_isReportedOnceAMessageHasWaitedForAMinute() {
    keyOf = number -> number % 2 == 0 ? "busy" : "order-" + number;
    fails = each -> number(each) % 6 == 0 && each.attempt() == 1;
    byKey().retryDelays(Duration.ofSeconds(10)).start(this::handle);

    assertThat(firstFindings(55)).containsOnly("");
    assertThat(firstFindings(30)).contains("handlers-idle").doesNotContain(BLOCKED);
  }

  @Test
  void explain_listsProblemsFirst_andThenByName() {
    byKey().name("c").start(this::handle);
    instance.publisher("other").name("e").open();
    List.of("d", "a", "b").forEach(name -> instance.consumer(name).name(name).start(each -> {}));

    firstFindings(31);

    assertThat(instance.explain()).containsSubsequence("'c'", "'a'", "'b'", "'d'", "'e'");
  }

  private ConsumerBuilder<byte[]> consumer() {
    instance = time.broker.connect();
    return instance.consumer("q");
  }

  private ConsumerBuilder<byte[]> byKey() {
    return consumer().orderedBy(message -> keyOf.apply(Integer.parseInt(message.messageId())));
  }

  private void blockOneKey(int messages, int size) {
    keyOf = number -> number < messages && number % 10 != 9 ? "bad" : "order-" + number;
    while (published < messages) {
      time.broker.store("q", Message.builder(new byte[size]).messageId("" + published++).build());
    }
  }

  private void handle(Delivery<byte[]> delivery) {
    Time.sleep(0.02);
    if (fails.test(delivery)) {
      throw new ArithmeticException("secret");
    }
  }

  private static int number(Delivery<?> delivery) {
    return Integer.parseInt(delivery.message().messageId());
  }

  /** Publishes for a while. Returns the first code after each second, or an empty text. */
  private List<String> firstFindings(int seconds) {
    List<String> codes = new ArrayList<>();
    while (codes.size() < seconds) {
      for (int i = 0; i < PER_SECOND; i++) {
        time.broker.store("q", Message.builder(new byte[1]).messageId("" + published++).build());
        Time.sleep(1.0 / PER_SECOND);
      }
      codes.add(
          instance.health().findings().stream().map(Health.Finding::code).findFirst().orElse(""));
    }
    return codes;
  }
}
