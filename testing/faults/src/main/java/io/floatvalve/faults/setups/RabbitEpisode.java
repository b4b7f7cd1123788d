package io.floatvalve.faults.setups;

import static io.floatvalve.faults.setups.Interruptions.Kind.CUT;
import static io.floatvalve.faults.setups.Interruptions.Kind.PAUSE;
import static io.floatvalve.faults.setups.Interruptions.Kind.RESTART;
import static io.floatvalve.faults.setups.RabbitSetup.DEAD;
import static io.floatvalve.faults.setups.RabbitSetup.RETRY;
import static io.floatvalve.faults.setups.RabbitSetup.SOURCE;

import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Waiting;
import io.floatvalve.rabbitmq.RabbitMessaging;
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
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs the instances of an application in one virtual host, with restarts, pauses and cut
 * connections.
 *
 * <p>Some policies delete messages whichever client is used. So a message may be missing if the
 * broker reports a drop that Floatvalve did not cause ({@link RabbitDrop}), or if the plain client
 * loses it too ({@link RabbitControl}). So may a dead letter whose quorum queue has expired, if a
 * plain client loses its own queue that way. A drop under a documented limit of Floatvalve counts
 * as "lost to a known limit", if the network traffic shows the cause for that very message. Any
 * other loss fails the episode, as does that of a message which an unordered consumer held back
 * while it handled later ones. The rules of a {@link Fleet} apply too.
 */
final class RabbitEpisode {
  private static final int RUN_MILLIS = 10_000;
  private static final Duration WAIT_LIMIT = Duration.ofSeconds(20);

  private record Step(Interruptions.Kind kind, int millis) {}

  private final RabbitNode node;
  private final String name;
  private final RabbitSetup setup;
  private final Ledger ledger;
  private final RabbitWorkload workload;
  private final boolean plainConsumer;
  private final List<Step> steps = new ArrayList<>();
  private final Fleet fleet;
  private final boolean requeuesAllowed;
  private final List<FaultProxy> proxies = new ArrayList<>();
  private final List<RabbitInstance> instances = new ArrayList<>();
  private final List<Interruptions> interruptions = new ArrayList<>();
  private final List<Long> publishedNanos = new ArrayList<>();
  private final AmqpTap tap;

  private @Nullable RabbitControl control;

  RabbitEpisode(RabbitNode node, String name, RabbitSetup setup, Draw draw, Ledger ledger)
      throws IOException {
    this.node = node;
    this.name = name;
    this.setup = setup;
    this.ledger = ledger;
    workload = new RabbitWorkload(draw, ledger);
    plainConsumer = draw.chance("plain consumer", 0.25);
    addSteps(draw.maybe("restarts", 0.45, List.of(1, 2, 4)), new Step(RESTART, 0));
    addSteps(draw.maybe("cuts", 0.3, List.of(1, 2)), new Step(CUT, 0));
    Integer pause = draw.maybe("pause", 0.3, List.of(1_000, 5_000));
    if (pause != null) {
      steps.add(new Step(PAUSE, pause));
    }
    Collections.shuffle(steps, draw.random());
    requeuesAllowed = setup.allowsRequeues() && workload.keys() == 0;
    fleet = new Fleet(draw, true, requeuesAllowed);
    tap = AmqpTap.on(addInstance(), Integer.MAX_VALUE);
    for (int i = 1; i < fleet.instances(); i++) {
      addInstance().tap(Fleet.tapOf(i, tap));
    }
  }

  private FaultProxy addInstance() throws IOException {
    FaultProxy proxy = FaultProxy.to(node.host(), node.port());
    RabbitMessaging.Builder builder =
        RabbitMessaging.builder()
            .uri(RabbitBroker.address(proxy) + "/" + name)
            .credentials(name, name)
            .closeTimeout(Duration.ofSeconds(10));
    if (setup.management()) {
      builder.managementUri(node.managementUrl());
    }
    Interruptions own = new Interruptions();
    proxies.add(proxy);
    interruptions.add(own);
    instances.add(new RabbitInstance(builder, setup, workload, ledger, own));
    return proxy;
  }

  private void addSteps(@Nullable Integer count, Step step) {
    steps.addAll(Collections.nCopies(count == null ? 0 : count, step));
  }

  void run() throws Exception {
    String direct = node.uri() + "/" + name;
    try (RabbitPlainClient plain = new RabbitPlainClient(node, name, ledger);
        Messaging producer = RabbitMessaging.create(direct)) {
      plain.declareQueues(setup);
      instances.get(0).start();
      // On a busy machine, start() can return before the consumer has subscribed.
      require("subscribe", () -> !tap.methods("basic.consume-ok").isEmpty());
      if (plainConsumer) {
        plain.consumeBeside();
      } else if (workload.keys() > 0
          && setup.deliveryLimit() != null
          && setup.consumerTimeout() != null) {
        control = plain.startControl(workload, setup);
      }
      play(producer.publisher(SOURCE).open());
      for (int i = 0; i < fleet.instances(); i++) {
        if (requeuesAllowed && fleet.isPaused(i)) {
          judgePaused(i);
        }
      }
      stopControl();
      instances.subList(1, instances.size()).forEach(RabbitInstance::stop);
      long closing = System.nanoTime();
      instances.get(0).close();
      for (String queue : List.of(DEAD, RETRY, SOURCE)) {
        plain.drain(queue);
      }
      interruptions.get(0).add(RESTART, closing, System.nanoTime());
      // A dropped message can have a copy that is still to be read.
      Waiting.until(
          () -> plain.hasDrained() && numbers(plain.drops()).containsAll(ledger.missing()),
          WAIT_LIMIT);
      if (plain.hasLostItsDeadLetters()) {
        excuseDeadLetters(numbers(plain.drops()), plain.deadLetters());
      }
      judge(plain);
    } finally {
      stopControl();
      instances.forEach(RabbitInstance::close);
      proxies.forEach(FaultProxy::close);
    }
  }

  /** Publishes half of the messages first, and a part of the others before each step. */
  private void play(Publisher<byte[]> publisher) throws Exception {
    fleet.reach(0, instances);
    int half = workload.messages() / 2;
    int parts = steps.size() + 1;
    publish(publisher, 0, half);
    require("receive a message", workload::wasCalled);
    fleet.reach(1, instances);
    for (int i = 0; i < parts; i++) {
      publish(publisher, half + half * i / parts, half + half * (i + 1) / parts);
      TimeUnit.MILLISECONDS.sleep(RUN_MILLIS / parts / 2);
      if (i == 0) {
        fleet.reach(2, instances);
      }
      TimeUnit.MILLISECONDS.sleep(RUN_MILLIS / parts / 2);
      if (i < steps.size()) {
        long from = System.nanoTime();
        interrupt(instances.get(0), proxies.get(0), steps.get(i));
        interruptions.get(0).add(steps.get(i).kind(), from, System.nanoTime());
        if (control != null && steps.get(i).kind() != PAUSE) {
          control.restart();
        }
      }
    }
  }

  private void publish(Publisher<byte[]> publisher, int from, int to) throws IOException {
    List<CompletableFuture<?>> outcomes = new ArrayList<>();
    for (int number = from; number < to; number++) {
      Message.Builder message = Messages.builder(number).messageId(Integer.toString(number));
      if (control != null) {
        control.publish(number);
      }
      publishedNanos.add(System.nanoTime());
      outcomes.add(ledger.publish(publisher, message.build()));
    }
    outcomes.forEach(CompletableFuture::join);
  }

  private void interrupt(RabbitInstance instance, FaultProxy proxy, Step step) throws Exception {
    switch (step.kind()) {
      case RESTART -> {
        stopControl();
        instance.close();
        instance.start();
      }
      case PAUSE -> {
        instance.pause();
        TimeUnit.MILLISECONDS.sleep(step.millis());
        instance.resume();
      }
      case BUSY -> throw new IllegalArgumentException("only the workload makes handlers busy");
      case CUT -> {
        int accepted = proxy.accepted();
        proxy.cut(FaultProxy.Cut.RESET);
        // A consumer that has paused itself need not connect again.
        Waiting.until(() -> proxy.accepted() > accepted, Duration.ofSeconds(3));
      }
    }
  }

  private void stopControl() throws IOException, InterruptedException {
    if (control != null) {
      control.stop();
    }
  }

  /** The first instance still runs, so the paused one must keep nothing that it could start. */
  private void judgePaused(int instance) throws InterruptedException {
    ledger.count("paused instances that must keep nothing");
    long deadline = System.nanoTime() + WAIT_LIMIT.toNanos();
    List<RabbitDeliveries.Stored> kept;
    do {
      TimeUnit.SECONDS.sleep(1);
      RabbitDeliveries deliveries = readDeliveries();
      // A redelivered message can leave only through the retry queue, if no known policy forbids
      // it.
      List<RabbitDeliveries.Stored> held =
          mayRepublish() && !setup.management()
              ? deliveries.keptBy(instance)
              : deliveries.keptSinceFirstDelivery(instance);
      kept = held.stream().filter(this::mustLeave).toList();
    } while (!kept.stream().allMatch(setup::keepsInPause) && System.nanoTime() < deadline);
    var stuck = kept.stream().filter(each -> !setup.keepsInPause(each)).toList();
    ledger.count(
        "kept under a known limit (retry from a queue that expires)", kept.size() - stuck.size());
    if (!stuck.isEmpty()) {
      ledger.violation(stuck.size() + " wait in a paused instance, first " + stuck.get(0));
    }
  }

  /** A failed message stays if its copy is not allowed or does not fit, a retry until it is due. */
  private boolean mustLeave(RabbitDeliveries.Stored message) {
    return message.queue().equals(SOURCE)
        ? mayRepublish() || !workload.fails(Integer.parseInt(message.messageId()))
        : mayRepublish() && workload.retryDelay().compareTo(WAIT_LIMIT) < 0;
  }

  private RabbitDeliveries readDeliveries() {
    List<AmqpTap.Event> frames = tap.events();
    var passingOn =
        new RabbitPassingOn(frames, interruptions, plainConsumer, workload.adaptsToHandlers());
    return new RabbitDeliveries(
        frames, interruptions, nack -> requeuesAllowed && passingOn.explains(nack));
  }

  private boolean mayRepublish() {
    return setup.permissions() == RabbitSetup.Permissions.ALL && setup.maxLength() == null;
  }

  /**
   * The broker reports no drop for the messages of an expired queue, but it deletes all of them.
   */
  private void excuseDeadLetters(Set<Integer> dropped, Set<Integer> found) {
    RabbitCopies.storedIn(DEAD, tap.events()).entrySet().stream()
        .sorted(Map.Entry.comparingByValue())
        .map(Map.Entry::getKey)
        .takeWhile(number -> !found.contains(number))
        .filter(number -> !dropped.contains(number))
        .forEach(number -> ledger.excuse(number, DEAD + " expired like that of a plain client"));
  }

  private void judge(RabbitPlainClient plain) {
    tap.events(RabbitDeliveries::isConsumerTimeout)
        .forEach(frame -> ledger.count("consumer timeouts"));
    RabbitDeliveries deliveries = readDeliveries();
    Interruptions all = Interruptions.ofAll(interruptions);
    ledger.count("requeued by a running instance", deliveries.requeued());
    ledger.count("passed on by a paused or busy instance", deliveries.passedOn());
    List<RabbitDeliveries.Stored> twice = deliveries.requeuedTwice();
    if (!twice.isEmpty()) {
      ledger.violation(twice.size() + " requeued twice by one instance, first " + twice.get(0));
    }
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
      Interruptions ofQueue = drop.queue().equals(SOURCE) ? all : interruptions.get(0);
      String excuse = drop.excuse(seen, setup, ofQueue.since(publishedNanos.get(drop.number())));
      var original = new RabbitDeliveries.Stored(SOURCE, Integer.toString(drop.number()));
      if (workload.keys() == 0 && deliveries.wasHeldBack(original, workload.firstCalls())) {
        causes.put(drop.number(), what + " after it was held back from the handlers");
      } else if (excuse != null) {
        ledger.excuse(drop.number(), what + " " + excuse);
      } else if (drop.followsSubscribingAgain(seen, setup)) {
        ledger.knownLimit(drop.number(), "subscribing again after a consumer timeout");
      } else if (drop.followsClosingAfterTimeout(seen, setup)) {
        ledger.knownLimit(drop.number(), what + " at the close after a consumer timeout");
      } else if (drop.followsPassingOn(seen, setup)) {
        ledger.knownLimit(drop.number(), what + " after passing it on");
      } else if (drop.precedesRefusalAtClose(seen, refused.get(drop.number()), all)) {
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
    if (!Waiting.until(condition, WAIT_LIMIT)) {
      ledger.violation("the consumer did not " + action);
    }
  }
}
