package io.floatvalve.simulation;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;

/** The messages and hosts of 1,000 customers, for some of whom something is broken. */
final class Customers {
  enum Trouble {
    /** The first message always fails. */
    BAD_MESSAGE,
    /** All messages of one customer fail. */
    BAD_KEY,
    /** The first call never ends. */
    HUNG_CALL,
    /** No call with the first message ends. */
    HANGING_MESSAGE,
    REFUSING_HOSTS,
    /** Calls fail after a connect timeout. */
    SILENT_HOSTS,
    NONE;

    static Trouble[] allButNone() {
      return EnumSet.complementOf(EnumSet.of(NONE)).toArray(Trouble[]::new);
    }

    boolean affectsHosts() {
      return this == REFUSING_HOSTS || this == SILENT_HOSTS;
    }
  }

  static final double LONGEST_DELAY = 30; // of a message whose host stays dead

  private static final int CALLS_WITH_SHORTER_DELAYS = 5;
  private static final int COUNT = 1_000;
  private static final int CONNECT_TIMEOUT_MILLIS = 1_000;

  /** {@code previous} is the number of the customer's previous message, or -1. */
  private record Order(int customer, int previous) {}

  final Progress progress = new Progress();

  private final Trouble trouble;
  private final int deadHosts;
  private final int callMillis;
  private final boolean ordered;
  private final RandomSetUp setUp;
  private final List<Order> orders = new ArrayList<>();
  private final Map<Integer, Integer> latest = new HashMap<>();
  private final BitSet handled = new BitSet();
  private final BitSet blockedCustomers = new BitSet();
  private final CompletableFuture<Void> repaired = new CompletableFuture<>();
  private final Deque<Double> recentFirstFailures = new ArrayDeque<>();
  private int blockedMessages;
  private boolean hasHung;

  Customers(Trouble trouble, int deadPercent, boolean ordered, RandomSetUp setUp) {
    this.trouble = trouble;
    this.deadHosts = COUNT * deadPercent / 100;
    this.ordered = ordered;
    this.setUp = setUp;
    this.callMillis = setUp.note("calls in ms", setUp.oneOf(20, 20, 200));
  }

  /**
   * Unless hosts are dead, the trouble hits customer 0, who sends every tenth message.
   *
   * @param allowedDelay empty if a good message need not be handled before the repair
   */
  Message nextMessage(OptionalDouble allowedDelay) {
    int number = orders.size();
    int customer = !trouble.affectsHosts() && number % 10 == 0 ? 0 : setUp.random.nextInt(COUNT);
    orders.add(new Order(customer, latest.getOrDefault(customer, -1)));
    latest.put(customer, number);
    if (isBad(number) || (ordered && blockedCustomers.get(customer))) {
      block(number);
    } else {
      allowedDelay.ifPresent(seconds -> progress.expect(number, seconds));
    }
    return Message.builder(new byte[100]).messageId("" + number).key("c" + customer).build();
  }

  private void block(int number) {
    if (!ordered || !blockedCustomers.get(orders.get(number).customer)) {
      recentFirstFailures.add(Time.now());
    }
    blockedCustomers.set(orders.get(number).customer);
    blockedMessages++;
  }

  private boolean isBad(int number) {
    return switch (trouble) {
      case BAD_MESSAGE, HANGING_MESSAGE -> number == 0;
      case NONE -> false;
      case HUNG_CALL -> number == 0 && !hasHung;
      case BAD_KEY -> orders.get(number).customer == 0;
      case REFUSING_HOSTS, SILENT_HOSTS -> orders.get(number).customer < deadHosts;
    };
  }

  int blockedMessages() {
    return blockedMessages;
  }

  int failingMessages() {
    return ordered ? blockedCustomers.cardinality() : blockedMessages;
  }

  /** Returns how long one handler needs to try each failing message once. */
  double secondsOfFailingCalls() {
    return failingMessages() * failureMillis() / 1e3;
  }

  /** Returns how many handlers the failing messages keep busy on average, by the manual. */
  double handlersInFailingCalls() {
    recentFirstFailures.removeIf(time -> Time.now() - time > LONGEST_DELAY);
    int calls = failingMessages() + CALLS_WITH_SHORTER_DELAYS * recentFirstFailures.size();
    return calls * failureMillis() / 1e3 / LONGEST_DELAY;
  }

  private int failureMillis() {
    return trouble == Trouble.SILENT_HOSTS ? CONNECT_TIMEOUT_MILLIS : 1;
  }

  void repair() {
    repaired.complete(null);
  }

  boolean areAllHandled() {
    return handled.cardinality() == orders.size();
  }

  void call(List<? extends Delivery<?>> batch) {
    callAsync(batch).join();
  }

  CompletableFuture<?> callAsync(List<? extends Delivery<?>> batch) {
    List<Integer> numbers =
        batch.stream().map(each -> Integer.valueOf(each.message().messageId())).toList();
    if (repaired.isDone() || numbers.stream().noneMatch(this::isBad)) {
      return after(callMillis).thenRun(() -> numbers.forEach(this::succeed));
    }
    if (trouble == Trouble.HUNG_CALL || trouble == Trouble.HANGING_MESSAGE) {
      hasHung = true;
      numbers.forEach(this::block); // the others of a batch hang with it
      return repaired.thenRun(() -> numbers.forEach(this::succeed));
    }
    RuntimeException failure =
        trouble.affectsHosts() ? new RejectedExecutionException() : new ArithmeticException();
    return after(failureMillis()).thenCompose(unused -> CompletableFuture.failedFuture(failure));
  }

  private static CompletableFuture<Void> after(int millis) {
    return CompletableFuture.runAsync(
        () -> {}, CompletableFuture.delayedExecutor(millis, MILLISECONDS, Runnable::run));
  }

  private void succeed(int number) {
    int previous = orders.get(number).previous;
    setUp.require(
        !ordered || previous < 0 || handled.get(previous),
        "message " + number + " waits for message " + previous);
    handled.set(number);
    progress.served(number);
  }
}
