package io.floatvalve.compatibility;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.time.temporal.ChronoUnit.SECONDS;
import static java.util.stream.Collectors.toMap;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.Latency;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.cli.Main;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.compatibility.PlainClient.Stored;
import io.floatvalve.compatibility.Recording.Name;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The current code reads the messages of each stored format. A plain client puts a {@link
 * Recording} on the broker, with its times shifted as if the release had only just stopped.
 */
@NeedsRabbit
@NeedsPulsar
@Execution(ExecutionMode.CONCURRENT)
final class RecordedMessagesTest {
  /** How long a retry has still to wait when it is put on the broker. */
  private static final Duration REST_OF_DELAY = Duration.ofSeconds(2);

  /** The even number marks a message that keeps failing. */
  private static final Map<Story, String> OUTAGE_IDS =
      Map.of(
          Story.OUTAGE, "\\p{XDigit}+",
          Story.MAX_OUTAGE, "\\p{XDigit}+",
          Story.KEEPS_FAILING, "\\p{XDigit}*[02468ace]",
          Story.HANDED_OVER, "ffffffff\\p{XDigit}{8}");

  private final String source = "orders-" + UUID.randomUUID();

  private Name name;
  private Recording recording;
  private PlainClient plain;
  private Orders orders;
  private Duration shift;

  static Stream<Name> recordingsOf(Story... stories) throws IOException {
    return Recording.formats().boxed().flatMap(each -> Recording.namesIn(each, stories).stream());
  }

  static Stream<Name> ofOrders() throws IOException {
    return recordingsOf(Story.ORDERS);
  }

  static Stream<Name> withWaitingMessages() throws IOException {
    return recordingsOf(
        Story.ORDERS, Story.RETRY_IN_SOURCE, Story.DECLARATION, Story.OUTAGE, Story.DELAYED);
  }

  static Stream<Name> withOutageFailures() throws IOException {
    return recordingsOf(Story.OUTAGE, Story.MAX_OUTAGE, Story.KEEPS_FAILING, Story.HANDED_OVER);
  }

  static Stream<Name> withOneOutageFailure() throws IOException {
    return recordingsOf(
            Story.OUTAGE, Story.MAX_OUTAGE, Story.RETRIED_IN_ROLLBACK, Story.REPLAYED_IN_ROLLBACK)
        .filter(each -> each.storage() != Storage.CLASSIC_QUEUE);
  }

  static Stream<Name> withJson() throws IOException {
    return recordingsOf(Story.SEALED_JSON);
  }

  static Stream<Name> ofSwitchedListeners() throws IOException {
    return recordingsOf(Story.ADDED_DEAD_LETTERS, Story.COPIED_DEAD_LETTER);
  }

  static Stream<Name> withFiles() throws IOException {
    return ofOrders().filter(Name::hasFileOfDeadLetters);
  }

  static Stream<Name> ofOrdersInTopics() throws IOException {
    return ofOrders().filter(each -> each.storage() == Storage.TOPIC);
  }

  @AfterEach
  void close() throws IOException {
    if (orders != null) {
      orders.close();
    }
    if (plain != null) {
      plain.close();
    }
  }

  @ParameterizedTest
  @MethodSource("withWaitingMessages")
  void waitingMessages_keepTheirContentAttemptAndTimes(Name recorded) throws Exception {
    declare(recorded);
    putShortlyBeforeTheRetryIsDue();

    try (PullConsumer<byte[]> consumer = orders.consume()) {
      receiveEachOnce(consumer, recording.waiting(), Delivery::ack);

      // Earlier formats have no publish time in a retry.
      if (name.story() == Story.ORDERS && name.format() >= 5) {
        expectLatencyFromTheOriginalOfTheRetry(consumer);
      }
    }
    assertThat(orders.messaging().health().findings())
        .extracting(Health.Finding::code)
        .doesNotContain("declaration-refused");
  }

  @ParameterizedTest
  @MethodSource("ofOrders")
  void deadLetters_areListedAndReplayed_besideThoseThatRetriesBecome(Name recorded)
      throws Exception {
    declare(recorded);
    putWhenAllAreDue();
    List<Expected> all = new ArrayList<>(recording.deadLetters());
    Instant start = Instant.now();
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      receiveEachOnce(consumer, recording.waiting(), each -> each.deadLetter("too late"));
      orders.awaitResults("dead_lettered", recording.waiting().size());
    }
    recording.waiting().forEach(each -> all.add(each.failed("too late", start)));

    List<DeadLetter> listed = new ArrayList<>();
    deadLetters().forEach(listed::add);

    assertThat(listed.stream().map(each -> each.message().messageId()))
        .containsExactlyInAnyOrderElementsOf(byId(all).keySet());
    listed.forEach(each -> expectDeadLetter(each, byId(all).get(each.message().messageId())));
    assertThat(deadLetters().replay()).isEqualTo(all.size());
    expectFirstAttempts(all);
  }

  @ParameterizedTest
  @MethodSource("ofOrdersInTopics")
  void replayOnPulsar_doesNotNameTheDeadLetterTopic(Name recorded) throws Exception {
    declare(recorded);
    putWhenAllAreDue();

    assertThat(deadLetters().replay()).isEqualTo(recording.deadLetters().size());

    assertThat(takeRetries(recording.expected().size() - 1))
        .allSatisfy(each -> assertThat(each.headers()).doesNotContainKey("floatvalve-kept-in"));
  }

  @ParameterizedTest
  @MethodSource("withFiles")
  void fileOfDeadLetters_isReplayed(Name recorded, @TempDir Path folder) throws Exception {
    declare(recorded);
    Path file = folder.resolve("dead-letters.jsonl");
    Files.writeString(
        file, Files.readString(name.fileOfDeadLetters()).replace(Recording.SOURCE, source));
    List<String> command = new ArrayList<>(List.of("dead-letters", "replay", "--from=" + file));
    command.addAll(List.of(plain.uri(), orders.deadLetters()));
    if (name.storage() == Storage.TOPIC) {
      command.add("--subscription=billing");
    }

    assertThat(Main.run(Map.of(), command.toArray(String[]::new))).isZero();

    expectFirstAttempts(recording.deadLetters());
  }

  /** The consumer has no {@code backOffOn}, so it can only write an ID that it has read. */
  @ParameterizedTest
  @MethodSource("withOutageFailures")
  void lastOutageFailure_staysWithTheNextRetry(Name recorded) throws Exception {
    declare(recorded);
    putWhenAllAreDue();
    List<Stored> before = recording.stored();
    assertThat(before).anyMatch(each -> each.outageId().matches(OUTAGE_IDS.get(name.story())));

    try (PullConsumer<byte[]> consumer = orders.consume()) {
      receiveEachOnce(consumer, recording.waiting(), each -> each.retryAfter(Duration.ofHours(1)));
      orders.awaitResults("retried", before.size());
    }

    Map<String, Stored> after =
        takeRetries(before.size()).stream().collect(toMap(Stored::id, each -> each));
    for (Stored each : before) {
      assertThat(after.get(each.id()))
          .returns(each.outageId(), Stored::outageId)
          .returns(each.earlierAttempts() + 1, Stored::earlierAttempts);
    }
  }

  /** A time that has gone on is over at the first call, and one that begins anew at the second. */
  @ParameterizedTest
  @MethodSource("withOneOutageFailure")
  void maxOutage_goesOnOnlyIfTheRetryHasItsStart(Name recorded) throws Exception {
    declare(recorded);
    putWhenAllAreDue();
    AtomicInteger calls = new AtomicInteger();

    MessageConsumer consumer =
        orders
            .consumer(source)
            .deadLetter(orders.deadLetters())
            .maxAttempts(1)
            .backOffOn(ConnectException.class)
            .maxOutage(Duration.ofMillis(1))
            .start(
                delivery -> {
                  calls.incrementAndGet();
                  throw new ConnectException("the database is down");
                });
    try (consumer) {
      orders.awaitResults("dead_lettered", 1);
    }

    boolean goesOn = name.story() == Story.MAX_OUTAGE || name.story() == Story.RETRIED_IN_ROLLBACK;
    assertThat(calls).hasValue(goesOn ? 1 : 2);
  }

  @ParameterizedTest
  @MethodSource("withJson")
  void sealedType_isDecodedFromMessagesRetriesAndReplays(Name recorded) throws Exception {
    declare(recorded);
    putWhenAllAreDue();
    assertThat(deadLetters().replay()).isOne();
    Map<String, Expected> missing = new HashMap<>(byId(recording.expected()));

    try (var consumer = orders.consumerWith(JsonCodec.of(OrderEvent.class)).pull()) {
      while (!missing.isEmpty()) {
        Delivery<OrderEvent> delivery = Orders.next(consumer);
        Expected expected = missing.remove(delivery.message().messageId());
        assertThat(delivery.value()).hasToString(expected.content());
        assertThat(delivery.attempt()).isEqualTo(expected.attempt());
        delivery.ack();
      }
    }
  }

  /** The listener may declare the queue only for a new dead letter, so it gets one. */
  @ParameterizedTest
  @MethodSource("ofSwitchedListeners")
  void addedDeadLetters_areListedAndReplayed_besideANewOne(Name recorded) throws Exception {
    declare(recorded);
    putWhenAllAreDue();
    Map<String, Expected> old = byId(recording.deadLetters());
    try (SwitchedListener listener = new SwitchedListener(plain.uri(), source)) {
      Message unconvertible = Orders.message(Orders.UNDECODABLE).toBuilder().key("new").build();
      orders.messaging().publisher(source).open().publish(unconvertible);
      listener.awaitDeadLetters(1);
    }
    Predicate<DeadLetter> isOld = each -> !"new".equals(each.message().key());

    List<DeadLetter> listed = new ArrayList<>();
    deadLetters().forEach(listed::add);

    assertThat(listed).hasSize(old.size() + 1);
    assertThat(listed.stream().filter(isOld))
        .hasSize(old.size())
        .allSatisfy(each -> expectDeadLetter(each, old.get(each.message().messageId())));
    assertThat(deadLetters().filter(isOld).replay()).isEqualTo(old.size());
    expectFirstAttempts(recording.deadLetters());
  }

  /** Creates the queues or topics as the release has, and then starts the application on them. */
  private void declare(Name recorded) throws Exception {
    name = recorded;
    recording = Recording.read(name, source);
    plain = SharedBroker.connectPlainClient(name.storage());
    recording.createDestinations(plain);
    orders = Orders.declare(name.storage(), plain.uri(), source);
  }

  private void putShortlyBeforeTheRetryIsDue() throws Exception {
    Instant time =
        recording.expected().stream()
            .map(Expected::due)
            .filter(Objects::nonNull)
            .findAny()
            .map(due -> due.minus(REST_OF_DELAY))
            .orElse(recording.timeWhenAllAreDue());
    shift = recording.putAsOf(time, plain);
  }

  private void putWhenAllAreDue() throws Exception {
    shift = recording.putAsOf(recording.timeWhenAllAreDue(), plain);
  }

  private void receiveEachOnce(
      PullConsumer<byte[]> consumer, List<Expected> messages, Consumer<Delivery<byte[]>> settle)
      throws InterruptedException {
    Map<String, Expected> missing = new HashMap<>(byId(messages));
    assertThat(missing).isNotEmpty();
    while (!missing.isEmpty()) {
      Delivery<byte[]> delivery = Orders.next(consumer);
      assertThat(missing).containsKey(delivery.message().messageId());
      expectDelivery(delivery, missing.remove(delivery.message().messageId()));
      settle.accept(delivery);
    }
    assertThat(consumer.poll(Duration.ofMillis(100))).as("one more message").isNull();
  }

  private void expectDelivery(Delivery<byte[]> delivery, Expected expected) {
    if (expected.due() != null) {
      // In format 2, only Pulsar's broker delays a retry, and its timer is coarse.
      long tolerance = name.format() == 2 && name.storage() == Storage.TOPIC ? 1_000 : 100;
      assertThat(Instant.now())
          .as("arrival of %s", expected.id())
          .isAfter(expected.due().plus(shift).minusMillis(tolerance));
    }
    if (expected.attempt() != null) {
      assertThat(delivery.attempt())
          .as("attempt of %s", expected.id())
          .isEqualTo(expected.attempt());
    }
    expectContent(delivery.message(), delivery.message().headers(), expected);
  }

  private void expectFirstAttempts(List<Expected> messages) throws InterruptedException {
    try (PullConsumer<byte[]> consumer = orders.consume()) {
      receiveEachOnce(
          consumer, messages.stream().map(each -> each.withAttempt(1)).toList(), Delivery::ack);
    }
  }

  /** The retry is the oldest of the messages, so it has the highest latency. */
  private void expectLatencyFromTheOriginalOfTheRetry(PullConsumer<byte[]> consumer) {
    Expected retry = byId(recording.expected()).get("retry");
    var endToEnd =
        eventually()
            .until(
                () -> consumer.latency().histogram(Latency.Stage.END_TO_END),
                each -> each.getTotalCount() > 0 && each.getMaxValue() > minimalAge(retry));
    Duration age = Duration.between(retry.published().plus(shift), Instant.now());

    assertThat(Duration.ofNanos(endToEnd.getMaxValue())).isLessThan(age.plusSeconds(10));
  }

  /** A latency that began when the retry was stored would be shorter by the first delay. */
  private static long minimalAge(Expected retry) {
    return Duration.between(retry.published(), retry.due()).minusMillis(100).toNanos();
  }

  private void expectDeadLetter(DeadLetter letter, Expected expected) {
    boolean pulsar = name.storage() == Storage.TOPIC;
    String origin = pulsar ? "persistent://public/default/" + source : source;
    Expected.Failure failure = expected.failure();
    assertThat(letter)
        .returns(origin, DeadLetter::origin)
        .returns(expected.attempt(), DeadLetter::attempts);
    assertThat(letter.reason()).matches(failure.reason());
    assertThat(letter.failedAt())
        .isBetween(failure.notBefore().truncatedTo(SECONDS), failure.notAfter());

    Map<String, Object> headers = new HashMap<>(letter.message().headers());
    assertThat(headers)
        .containsEntry("x-floatvalve-reason", letter.reason())
        .containsEntry("x-floatvalve-attempts", letter.attempts())
        .containsEntry("x-floatvalve-failed-at", letter.failedAt())
        .containsEntry(pulsar ? "x-floatvalve-origin-topic" : "x-floatvalve-origin-queue", origin);
    if (pulsar) {
      assertThat(headers).containsKey("x-floatvalve-origin-id");
    }
    headers.keySet().removeIf(header -> header.startsWith("x-floatvalve-"));
    expectContent(letter.message(), headers, expected);
  }

  private static void expectContent(
      Message message, Map<String, Object> headers, Expected expected) {
    assertThat(Expected.contentOf(message, headers)).isEqualTo(expected.content());
    if (expected.routingKey() != null) {
      assertThat(message.routingKey()).isEqualTo(expected.routingKey());
    }
  }

  private DeadLetters deadLetters() {
    DeadLetters letters = orders.messaging().deadLetters(orders.deadLetters());
    return name.storage() == Storage.TOPIC ? letters.subscription("billing") : letters;
  }

  private List<Stored> takeRetries(int count) {
    List<Stored> retries = new ArrayList<>();
    eventually()
        .until(
            () -> {
              retries.addAll(plain.take(plain.retriesOf(source)));
              return retries.size() >= count;
            });
    assertThat(retries).hasSize(count);
    return retries;
  }

  private static Map<String, Expected> byId(List<Expected> messages) {
    return messages.stream().collect(toMap(Expected::id, each -> each));
  }
}
