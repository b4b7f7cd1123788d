package io.floatvalve.faults.partial;

import static java.util.Objects.requireNonNull;

import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.ConsumerKind;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Waiting;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;

/**
 * Sends a steady flow of messages through each part of a service. Healthy parts must make progress
 * during the failure, and all parts after the repair.
 *
 * <p>The publisher and the consumer of a healthy part must each get through 10 messages in 30
 * seconds, unless a plain client is slow too. None of their calls may throw. A call that needs the
 * failed part may throw, and is repeated after the repair. All parts must continue within 90
 * seconds of the repair. Each confirmed message must be handled, except those of a temporary queue
 * or a deleted topic.
 */
final class PartialEpisode<M extends Messaging> {
  private static final Duration STALL_LIMIT = Duration.ofSeconds(30);
  private static final Duration WAIT_LIMIT = Duration.ofSeconds(90);
  private static final int MILLIS_BETWEEN_MESSAGES = 500;

  private record Flow(Part part, Progress plain, Progress confirmed, Progress handled) {
    boolean hasAdvancedSince(long nanos) {
      return confirmed.hasAdvancedSince(nanos) && handled.hasAdvancedSince(nanos);
    }
  }

  private final PartialSetup<M> setup;
  private final Ledger ledger;
  private final boolean startsFirst;
  private final ConsumerKind kind;
  private final boolean someFail;
  private final List<Flow> flows;
  private final AtomicInteger numbers = new AtomicInteger();
  private final Map<Integer, Flow> flowOfMessage = new ConcurrentHashMap<>();
  private final Set<Integer> attempted = ConcurrentHashMap.newKeySet();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private volatile boolean repaired;
  private volatile boolean publishing = true;
  private long earliestRepairNanos;

  PartialEpisode(PartialSetup<M> setup, Draw draw, Ledger ledger) {
    this.setup = setup;
    this.ledger = ledger;
    startsFirst = draw.oneOf("starts", List.of("before", "during")).equals("before");
    kind = draw.oneOf("consumer", List.of(ConsumerKind.values()));
    someFail = draw.chance("failing messages", 0.5);
    flows =
        setup.consumers().stream()
            .flatMap(List::stream)
            .map(part -> new Flow(part, new Progress(), new Progress(), new Progress()))
            .toList();
  }

  void run() throws Exception {
    setup.prepare();
    if (!startsFirst) {
      fail();
    }
    var service = new PartialService<>(setup, kind, this::handle, threads, ledger);
    try {
      play(service);
    } finally {
      publishing = false;
      threads.shutdown();
      Waiting.until(threads::isTerminated, WAIT_LIMIT);
      service.messaging.close();
    }
    setup.readRest();
  }

  private void fail() {
    earliestRepairNanos = setup.fail().toNanos() + System.nanoTime();
  }

  private void play(PartialService<M> service) throws Exception {
    for (Flow flow : flows) {
      threads.execute(() -> publishSteadily(flow, flow.confirmed(), service::publish));
      if (flow.part().healthy()) {
        threads.execute(() -> publishSteadily(flow, flow.plain(), setup::publishPlainly));
      }
    }
    Future<?> start = threads.submit(() -> service.start(!startsFirst));
    if (startsFirst) {
      start.get(WAIT_LIMIT.toSeconds(), TimeUnit.SECONDS);
      requireProgressOfAll("before the failure", service.messaging);
      fail();
    }
    if (flows.stream().anyMatch(flow -> flow.part().healthy())) {
      start.get(WAIT_LIMIT.toSeconds(), TimeUnit.SECONDS);
      watchHealthyParts(service);
    }
    setup.repair();
    repaired = true;
    start.get(WAIT_LIMIT.toSeconds(), TimeUnit.SECONDS);
    service.start(false);
    requireProgressOfAll("after the repair", service.messaging);
    publishing = false;
    if (!Waiting.until(() -> ledger.missing().isEmpty(), WAIT_LIMIT)) {
      ledger.violation(ledger.missing().size() + " not handled: " + service.messaging.health());
    }
  }

  private void watchHealthyParts(PartialService<M> service) throws InterruptedException {
    long from = System.nanoTime();
    TimeUnit.NANOSECONDS.sleep(
        Math.max(earliestRepairNanos - from, STALL_LIMIT.plusSeconds(2).toNanos()));
    long to = System.nanoTime();
    var health = service.messaging.health();
    health.findings().forEach(finding -> ledger.count("finding " + finding.code()));
    for (Flow flow : flows.stream().filter(each -> each.part().healthy()).toList()) {
      Duration plain = flow.plain().longestStall(from, to);
      boolean plainAdvances = plain.compareTo(STALL_LIMIT.dividedBy(2)) < 0;
      ledger.count(plainAdvances ? "healthy parts" : "parts that stalled for a plain client");
      String evidence = "a plain publisher needed %d s. %s".formatted(plain.toSeconds(), health);
      if (plainAdvances) {
        judge("publisher of " + flow.part(), flow.confirmed().longestStall(from, to), evidence);
      }
      // The broker nacks a broadcast while a failed queue is bound, but delivers it to the others.
      if (service.consumes(flow.part())
          && (plainAdvances || flow.part().storage() == Part.Storage.TEMPORARY)) {
        judge("consumer of " + flow.part(), flow.handled().longestStall(from, to), evidence);
      }
    }
  }

  private void judge(String who, Duration stall, String evidence) {
    if (stall.compareTo(STALL_LIMIT) > 0) {
      ledger.violation(
          "the %s had fewer than %d messages in %d s; %s"
              .formatted(who, Progress.MESSAGES, stall.toSeconds(), evidence));
    }
  }

  private void requireProgressOfAll(String when, Messaging service) throws InterruptedException {
    long since = System.nanoTime();
    Waiting.until(() -> flows.stream().allMatch(flow -> flow.hasAdvancedSince(since)), WAIT_LIMIT);
    for (Flow flow : flows) {
      if (!flow.hasAdvancedSince(since)) {
        String who = flow.confirmed().hasAdvancedSince(since) ? "consumer" : "publisher";
        ledger.violation(
            "the %s of %s made no progress %s: %s"
                .formatted(who, flow.part(), when, service.health()));
      }
    }
  }

  private void publishSteadily(
      Flow flow, Progress progress, BiFunction<Part, Integer, CompletableFuture<Boolean>> send) {
    try {
      while (publishing) {
        int number = numbers.getAndIncrement();
        flowOfMessage.put(number, flow);
        Part.Storage storage = flow.part().storage();
        boolean kept =
            storage == Part.Storage.DURABLE || (storage == Part.Storage.DELETED && repaired);
        var unused =
            send.apply(flow.part(), number)
                .thenAccept(
                    confirmed -> {
                      if (confirmed) {
                        progress.record(System.nanoTime());
                      }
                      if (confirmed && kept) {
                        ledger.confirmed(number);
                      }
                    });
        TimeUnit.MILLISECONDS.sleep(MILLIS_BETWEEN_MESSAGES);
      }
    } catch (InterruptedException | RuntimeException e) {
      ledger.violation("publishing to " + flow.part() + " failed: " + e);
    }
  }

  private void handle(Delivery<byte[]> delivery) {
    int number = Messages.number(delivery.value());
    if (attempted.add(number)) {
      requireNonNull(flowOfMessage.get(number)).handled().record(System.nanoTime());
      if (someFail && number % 11 == 0) {
        delivery.retry();
        return;
      }
    }
    ledger.handled(delivery.value(), delivery.message().headers());
    delivery.ack();
  }
}
