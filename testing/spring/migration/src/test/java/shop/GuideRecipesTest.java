package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.springframework.amqp.core.MessageProperties;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import shop.GuideListeners.ByHand;
import shop.GuideListeners.ByHandLater;
import shop.GuideListeners.ByHandLaterMoved;
import shop.GuideListeners.ByHandMoved;
import shop.GuideListeners.Discarding;
import shop.GuideListeners.Plain;
import shop.GuideListeners.PlainMoved;
import shop.GuideListeners.Rejecting;
import shop.GuideListeners.RejectingMoved;
import shop.GuideListeners.TwoQueues;
import shop.GuideListeners.TwoQueuesMoved;
import shop.GuideListeners.WithFuture;
import shop.GuideListeners.WithFutureMoved;
import shop.GuideListeners.WithRecoverer;
import shop.GuideRun.Outcome;
import shop.GuideRun.Version;

/**
 * Runs each recipe of {@code docs/to-floatvalve-listener.md} before and after the move, as
 * described in {@link GuideRun}. No recipe may drop a message that spring-rabbit has handled or
 * kept.
 */
@NeedsRabbit
final class GuideRecipesTest {
  private static final Path GUIDE = Path.of("../../../../docs/to-floatvalve-listener.md");
  private static final String ORDERS = "floatvalve.consumers.orders.";

  /** More than the five attempts that a message has by default. */
  private static final int LONG_OUTAGE = 6;

  private static final Set<String> NONE = Set.of();
  private static final Set<String> INVALID = Set.of("invalid");
  private static final Set<String> UNREADABLE = Set.of("unreadable");
  private static final Set<String> BAD = Set.of("invalid", "unreadable");
  private static final Set<String> FAILED = Set.of("invalid", "unreadable", "outage");

  private static final String DEAD_LETTER = "dead-letter=orders.dead";
  private static final String EXCHANGE = "dead-letter-exchange=orders.dlx";
  private static final String KEY = "dead-letter-routing-key=failed";
  private static final String NO_REQUEUE = "default-requeue-rejected=false";

  /** The number of attempts has another name in each major version of Spring Boot. */
  private static final String[] THREE_ATTEMPTS = {
    "retry.enabled=true",
    "retry.initial-interval=10ms",
    "retry.max-attempts=3",
    "retry.max-retries=2"
  };

  private record Recipe(String name, boolean deadLetterExchange, Version before, Version after) {}

  private static List<Recipe> recipes() {
    return List.of(
        new Recipe(
            "the defaults",
            false,
            requeues(Plain.class, INVALID, UNREADABLE),
            moved(PlainMoved.class, BAD, NONE, DEAD_LETTER)),
        new Recipe(
            "the defaults, to keep trying",
            false,
            requeues(Plain.class, INVALID, UNREADABLE),
            new Version(
                PlainMoved.class,
                stepThree(DEAD_LETTER, "max-attempts=1000000"),
                LONG_OUTAGE,
                UNREADABLE,
                Outcome.of(BAD, NONE))),
        new Recipe(
            "a rejected message is kept",
            false,
            requeues(Rejecting.class, NONE, BAD),
            moved(
                RejectingMoved.class,
                BAD,
                NONE,
                DEAD_LETTER,
                "max-attempts=1000000", // so that only the exception makes a dead letter
                "no-retry-on=org.springframework.amqp.AmqpRejectAndDontRequeueException")),
        new Recipe(
            "a rejected message is discarded",
            false,
            requeues(Rejecting.class, NONE, BAD),
            moved(Discarding.class, UNREADABLE, INVALID, DEAD_LETTER)),
        new Recipe(
            "no requeue, with a dead-letter exchange",
            true,
            givesUp(Plain.class, 1, FAILED, NONE, NO_REQUEUE),
            moved(PlainMoved.class, BAD, NONE, "max-attempts=1", EXCHANGE, KEY)),
        new Recipe(
            "no requeue, and every failed message is dropped",
            false,
            givesUp(Plain.class, 1, NONE, FAILED, NO_REQUEUE),
            new Version(
                PlainMoved.class,
                List.of(
                    "floatvalve.defaults.consumer.concurrency=1",
                    ORDERS + "max-attempts=1",
                    ORDERS + "discard-failed=true"),
                1,
                NONE,
                Outcome.of(NONE, FAILED))),
        new Recipe(
            "retries",
            false,
            givesUp(Plain.class, 3, NONE, FAILED, THREE_ATTEMPTS),
            moved(PlainMoved.class, BAD, NONE, "max-attempts=3", DEAD_LETTER)),
        new Recipe(
            "a recoverer that republishes",
            false,
            givesUp(WithRecoverer.class, 3, FAILED, NONE, THREE_ATTEMPTS),
            moved(PlainMoved.class, BAD, NONE, "max-attempts=3", EXCHANGE, KEY)),
        new Recipe(
            "acknowledgements by hand",
            false,
            requeues(ByHand.class, NONE, BAD),
            moved(ByHandMoved.class, BAD, NONE, DEAD_LETTER)),
        new Recipe(
            "acknowledgements on another thread",
            false,
            requeues(ByHandLater.class, NONE, BAD),
            moved(ByHandLaterMoved.class, BAD, NONE, DEAD_LETTER)),
        new Recipe(
            "a listener that returns a future",
            false,
            requeues(WithFuture.class, INVALID, UNREADABLE),
            moved(WithFutureMoved.class, BAD, NONE, DEAD_LETTER)),
        new Recipe(
            "a listener of two queues",
            false,
            requeues(TwoQueues.class, INVALID, UNREADABLE),
            moved(TwoQueuesMoved.class, BAD, NONE, DEAD_LETTER)));
  }

  /** A service of spring-rabbit whose kept messages stay in the queue. */
  private static Version requeues(Class<?> listener, Set<String> kept, Set<String> dropped) {
    return new Version(listener, List.of(), LONG_OUTAGE, NONE, Outcome.of(kept, dropped));
  }

  /** A service of spring-rabbit whose kept messages are dead letters. */
  private static Version givesUp(
      Class<?> listener, int attempts, Set<String> kept, Set<String> dropped, String... settings) {
    List<String> properties =
        Stream.of(settings).map("spring.rabbitmq.listener.simple."::concat).toList();
    return new Version(listener, properties, attempts, kept, Outcome.of(kept, dropped));
  }

  private static Version moved(
      Class<?> listener, Set<String> kept, Set<String> dropped, String... settings) {
    return new Version(listener, stepThree(settings), LONG_OUTAGE, kept, Outcome.of(kept, dropped));
  }

  private static List<String> stepThree(String... settings) {
    return Stream.concat(
            Stream.of(
                "floatvalve.defaults.consumer.concurrency=1",
                "floatvalve.defaults.consumer.outages=database,network"),
            Stream.of(settings).map(ORDERS::concat))
        .toList();
  }

  /** The runs mostly wait, so several take place at once. */
  private static final ExecutorService RUNS = Executors.newFixedThreadPool(8);

  @BeforeAll
  static void hidePlannedFailures() {
    setLogLevels(LogLevel.OFF);
  }

  @AfterAll
  static void stop() {
    RUNS.shutdownNow();
    setLogLevels(null);
  }

  private static void setLogLevels(LogLevel level) {
    for (String name : List.of("org.springframework.amqp", "io.floatvalve")) {
      LoggingSystem.get(GuideRecipesTest.class.getClassLoader()).setLogLevel(name, level);
    }
  }

  @TestFactory
  List<DynamicTest> recipe_losesNothingThatSpringRabbitKeeps(RabbitNode broker) {
    List<DynamicTest> tests = new ArrayList<>();
    for (Recipe each : recipes()) {
      Future<Outcome> before =
          RUNS.submit(() -> GuideRun.of(broker, each.deadLetterExchange(), each.before()));
      Future<Outcome> after =
          RUNS.submit(() -> GuideRun.of(broker, each.deadLetterExchange(), each.after()));
      tests.add(
          DynamicTest.dynamicTest(
              each.name(),
              () -> {
                assertThat(before.get()).as("before").isEqualTo(each.before().expected());
                assertThat(after.get()).as("after").isEqualTo(each.after().expected());
                assertThat(before.get().dropped()).containsAll(after.get().dropped());
              }));
    }
    return tests;
  }

  @Test
  void guide_showsTheTestedSettings() throws IOException {
    assertThat(Files.readString(GUIDE))
        .contains(
            recipes().stream()
                .flatMap(each -> each.after().properties().stream())
                .map(each -> each.replace(ORDERS, ""))
                .toList());
  }

  record Invoice(String customerName, LocalDate due, Instant sent) {}

  @Test
  void mapperOfTheGuide_writesAndReadsTheJsonOfAConverterWithoutArguments() throws Exception {
    Invoice invoice = new Invoice("Zoë", LocalDate.of(2026, 3, 1), Instant.ofEpochSecond(1L << 30));
    var codec = JsonCodecs.using(JsonConverter.ownMapper()).of(Invoice.class);
    byte[] theirs =
        JsonConverter.withOwnMapper().toMessage(invoice, new MessageProperties()).getBody();

    assertThat(codec.encode(invoice).payload()).isEqualTo(theirs);
    String withNewField = new String(theirs, UTF_8).replace("{", "{\"added\":1,");
    assertThat(codec.decode(io.floatvalve.Message.of(withNewField.getBytes(UTF_8))))
        .isEqualTo(invoice);
  }
}
