package io.floatvalve.load.setups;

import static io.floatvalve.load.setups.Interruptions.Kind.CUT;
import static io.floatvalve.load.setups.Interruptions.Kind.PAUSE;
import static io.floatvalve.load.setups.Interruptions.Kind.RESTART;
import static io.floatvalve.load.setups.RabbitSetup.DEAD;
import static io.floatvalve.load.setups.RabbitSetup.RETRY;
import static io.floatvalve.load.setups.RabbitSetup.SOURCE;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Runs an application in one virtual host, with restarts, pauses and cut connections. */
final class RabbitEpisode {
  private static final int RUN_MILLIS = 10_000;
  private static final Duration WAIT_LIMIT = Duration.ofSeconds(20);

  private record Step(Interruptions.Kind kind, int millis) {}

  private final RabbitNode node;
  private final String name;
  private final FaultProxy proxy;
  private final AmqpTap tap;
  private final RabbitSetup setup;
  private final Ledger ledger;
  private final RabbitWorkload workload;
  private final boolean plainConsumer;
  private final List<Step> steps = new ArrayList<>();
  private final Interruptions interruptions = new Interruptions();

  private @Nullable RabbitControl control;
  private @Nullable Messaging application;
  private ExecutorService poller = Executors.newSingleThreadExecutor();

  RabbitEpisode(
      RabbitNode node, String name, FaultProxy proxy, RabbitSetup setup, Draw draw, Ledger ledger) {
    this.node = node;
    this.name = name;
    this.proxy = proxy;
    this.setup = setup;
    this.ledger = ledger;
    tap = AmqpTap.on(proxy, Integer.MAX_VALUE);
    workload = new RabbitWorkload(draw, ledger);
    plainConsumer = draw.chance("plain consumer", 0.25);
    addSteps(draw.maybe("restarts", 0.45, List.of(1, 2, 4)), new Step(RESTART, 0));
    addSteps(draw.maybe("cuts", 0.3, List.of(1, 2)), new Step(CUT, 0));
    Integer pause = draw.maybe("pause", 0.3, List.of(1_000, 5_000));
    if (pause != null) {
      steps.add(new Step(PAUSE, pause));
    }
    Collections.shuffle(steps, draw.random());
  }

  private void addSteps(@Nullable Integer count, Step step) {
    steps.addAll(Collections.nCopies(count == null ? 0 : count, step));
  }

  void run() throws Exception {
    String direct = node.uri() + "/" + name;
    try (RabbitPlainClient plain = new RabbitPlainClient(direct, ledger);
        Messaging producer = RabbitMessaging.create(direct)) {
      plain.declareQueues(setup);
      MessageConsumer consumer = start();
      // On a busy machine, start() can return before the consumer has subscribed.
      require("subscribe", () -> !tap.methods("basic.consume-ok").isEmpty());
      if (plainConsumer) {
        plain.consumeBeside();
      } else if (workload.keys() > 0
          && setup.deliveryLimit() != null
          && setup.consumerTimeout() != null) {
        control = plain.startControl(workload, setup);
      }
      play(consumer, producer.publisher(SOURCE).open());
      long closing = System.nanoTime();
      stop();
      for (String queue : List.of(DEAD, RETRY, SOURCE)) {
        plain.drain(queue);
      }
      interruptions.add(RESTART, closing, System.nanoTime());
      // A dropped message can have a copy that is still to be read.
      await(() -> plain.hasDrained() && numbers(plain.drops()).containsAll(ledger.missing()));
      if (plain.hasLostItsDeadLetters()) {
        excuseDeadLetters(numbers(plain.drops()));
      }
      judge(plain);
    } finally {
      stop();
    }
  }

  /** Publishes half of the messages first, and a part of the others before each step. */
  private void play(MessageConsumer first, Publisher<byte[]> publisher) throws Exception {
    MessageConsumer consumer = first;
    int half = workload.messages() / 2;
    int parts = steps.size() + 1;
    publish(publisher, 0, half);
    require("receive a message", workload::wasCalled);
    for (int i = 0; i < parts; i++) {
      publish(publisher, half + half * i / parts, half + half * (i + 1) / parts);
      TimeUnit.MILLISECONDS.sleep(RUN_MILLIS / parts);
      if (i < steps.size()) {
        long from = System.nanoTime();
        consumer = interrupt(consumer, steps.get(i));
        interruptions.add(steps.get(i).kind(), from, System.nanoTime());
        if (control != null && steps.get(i).kind() != PAUSE) {
          control.restart();
        }
      }
    }
  }

  private void publish(Publisher<byte[]> publisher, int from, int to) throws IOException {
    Map<Integer, CompletableFuture<PublishOutcome>> outcomes = new TreeMap<>();
    for (int number = from; number < to; number++) {
      Message.Builder message =
          Message.builder(Ledger.payload(number))
              .messageId(Integer.toString(number))
              .headers(Ledger.headers(number));
      if (control != null) {
        control.publish(number);
      }
      outcomes.put(number, publisher.publishAsync(message.build()));
    }
    outcomes.forEach(
        (number, outcome) -> {
          if (outcome.join().kind() == PublishOutcome.Kind.CONFIRMED) {
            ledger.confirmed(number);
          } else {
            ledger.count("not confirmed");
          }
        });
  }

  /** Returns the consumer that runs after the step. */
  private MessageConsumer interrupt(MessageConsumer consumer, Step step) throws Exception {
    switch (step.kind()) {
      case RESTART -> {
        stop();
        return start();
      }
      case PAUSE -> {
        consumer.pause(Duration.ofMillis(1));
        TimeUnit.MILLISECONDS.sleep(step.millis());
        consumer.resume();
      }
      case CUT -> {
        int accepted = proxy.accepted();
        proxy.cut(FaultProxy.Cut.RESET);
        // A consumer that has paused itself need not connect again.
        await(() -> proxy.accepted() > accepted, Duration.ofSeconds(3));
      }
    }
    return consumer;
  }

  private MessageConsumer start() {
    RabbitMessaging.Builder builder =
        RabbitMessaging.builder()
            .uri("amqp://" + proxy.host() + ":" + proxy.port() + "/" + name)
            .credentials(name, name)
            .closeTimeout(Duration.ofSeconds(10));
    if (setup.management()) {
      builder.managementUri(node.managementUrl());
    }
    RabbitMessaging started = builder.build();
    application = started;
    if (!setup.plainDeclares()) {
      RabbitQueue queue = setup.quorum() ? RabbitQueue.quorum(SOURCE) : RabbitQueue.classic(SOURCE);
      started.declare(
          setup.singleActive() ? queue.argument("x-single-active-consumer", true) : queue);
    }
    poller = Executors.newSingleThreadExecutor();
    return workload.start(started, poller);
  }

  private void stop() throws IOException, InterruptedException {
    if (control != null) {
      control.stop();
    }
    poller.shutdown();
    require("return from poll", poller::isTerminated);
    if (application != null) {
      application.close();
      application = null;
    }
  }

  /** The broker reports no drop for the messages of an expired queue. */
  private void excuseDeadLetters(Set<Integer> dropped) {
    RabbitCopies.storedIn(DEAD, tap.events()).keySet().stream()
        .filter(number -> !dropped.contains(number))
        .forEach(number -> ledger.excuse(number, DEAD + " expired like that of a plain client"));
  }

  private void judge(RabbitPlainClient plain) {
    tap.events(RabbitDeliveries::isConsumerTimeout)
        .forEach(frame -> ledger.count("consumer timeouts"));
    RabbitDeliveries deliveries = new RabbitDeliveries(tap.events(), interruptions);
    Map<Integer, String> causes = new HashMap<>();
    Map<Integer, Long> retries = RabbitCopies.storedIn(RETRY, tap.events());
    Map<Integer, Long> refused = RabbitCopies.refusedBy(RETRY, tap.events());
    long firstCopy = RabbitCopies.firstSentTo(SOURCE, tap.events());
    // A message is lost with its last copy, so only the deliveries and the drop of that one count.
    Map<Integer, RabbitDrop> lastDrops = new HashMap<>();
    plain.drops().forEach(drop -> lastDrops.put(drop.number(), drop));
    for (RabbitDrop drop : lastDrops.values()) {
      Long copied = drop.queue().equals(RETRY) ? retries.get(drop.number()) : null;
      long since = copied != null && copied < drop.nanos() ? copied : Long.MIN_VALUE;
      List<RabbitDeliveries.End> ends =
          deliveries.ends(drop.queue(), drop.number(), since, drop.nanos());
      String what = drop.reason() + " in " + drop.queue();
      RabbitDrop.Evidence seen = new RabbitDrop.Evidence(ends, firstCopy, plain.hasLostToo(drop));
      String excuse = drop.excuse(seen, setup, interruptions);
      if (excuse != null) {
        ledger.excuse(drop.number(), what + " " + excuse);
      } else if (drop.followsSubscribingAgain(seen, setup)) {
        ledger.knownLimit(drop.number(), "subscribing again after a consumer timeout");
      } else if (drop.precedesRefusalAtClose(seen, refused.get(drop.number()), interruptions)) {
        ledger.knownLimit(drop.number(), "timed-out retry that did not fit at close()");
      } else {
        String copy = drop.followsOurCopy(seen) ? "a copy to that queue and " : "";
        causes.put(drop.number(), what + " after " + copy + "the deliveries " + ends);
      }
    }
    ledger.lost().stream()
        .map(number -> causes.getOrDefault(number, "missing without a trace"))
        .collect(Collectors.groupingBy(cause -> cause, TreeMap::new, Collectors.counting()))
        .forEach((cause, count) -> ledger.violation(count + " " + cause));
  }

  private static Set<Integer> numbers(List<RabbitDrop> drops) {
    return drops.stream().map(RabbitDrop::number).collect(Collectors.toSet());
  }

  private void require(String action, BooleanSupplier condition) throws InterruptedException {
    await(condition);
    if (!condition.getAsBoolean()) {
      ledger.violation("the consumer did not " + action);
    }
  }

  private static void await(BooleanSupplier condition) throws InterruptedException {
    await(condition, WAIT_LIMIT);
  }

  private static void await(BooleanSupplier condition, Duration limit) throws InterruptedException {
    long start = System.nanoTime();
    while (!condition.getAsBoolean() && System.nanoTime() - start < limit.toNanos()) {
      TimeUnit.MILLISECONDS.sleep(50);
    }
  }
}
