package io.floatvalve.simulation.against;

import static io.floatvalve.simulation.against.DrawnService.MESSAGES;
import static io.floatvalve.simulation.against.DrawnService.numberOf;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.simulation.Time;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** How long the calls of a drawn consumer take, which of them fail, and what they have handled. */
final class DrawnWork {
  private static final int TROUBLE_FROM = 150;
  private static final int TROUBLE_TO = 500;

  enum Trouble {
    NONE,
    /** Each message is postponed once, with {@code retryAfter}. */
    POSTPONED,
    /** One message in 20 fails once. */
    FLAKY,
    /** One message in 50 always fails. */
    POISON,
    THREE_BAD,
    ONE_CUSTOMER_DOWN,
    SOME_CUSTOMERS_DOWN,
    OUTAGE
  }

  /** A call that has started. It handles these messages, unless it fails. */
  record Call(double seconds, boolean fails, List<Integer> handles) {}

  final Trouble trouble;
  private final DrawnService service;
  private final int keys;
  private final double seconds;
  private final double secondsToFail;
  private final boolean uneven;
  private final double[] cost = new double[MESSAGES];
  private final double[] luck = new double[MESSAGES];
  private final int[] key = new int[MESSAGES];

  private final BitSet tried = new BitSet();
  private final double[] handledAt = new double[MESSAGES];
  private final List<Integer> handled = new ArrayList<>();
  int calls;
  int running;
  int duplicates;

  DrawnWork(DrawnService service, int keys, double seconds, boolean mayPostpone) {
    this.service = service;
    this.keys = keys;
    this.seconds = seconds;
    SplittableRandom random = service.random;
    Trouble drawn = random.nextInt(4) == 0 ? Trouble.NONE : service.oneOf(Trouble.values());
    trouble = drawn == Trouble.POSTPONED && !mayPostpone ? Trouble.NONE : drawn;
    secondsToFail = service.oneOf(0.001, 2.0);
    uneven = random.nextBoolean();
    for (int i = 0; i < MESSAGES; i++) {
      cost[i] = seconds * (uneven ? random.nextExponential() : 1);
      luck[i] = random.nextDouble();
      key[i] = random.nextInt(keys);
    }
  }

  String keyOf(int message) {
    return "customer-" + key[message];
  }

  double longestGoodCall() {
    return Arrays.stream(cost).max().orElseThrow();
  }

  Call start(List<? extends Delivery<?>> deliveries) {
    calls++;
    running++;
    List<Integer> handles = new ArrayList<>();
    for (Delivery<?> each : deliveries) {
      int number = numberOf(each.message());
      boolean first = !tried.get(number);
      tried.set(number);
      if (trouble == Trouble.POSTPONED && first) {
        each.retryAfter(Duration.ofSeconds(1));
      } else if (fails(number, first)) {
        return new Call(secondsToFail, true, List.of());
      } else {
        handles.add(number);
      }
    }
    return new Call(handles.isEmpty() ? 0 : cost[handles.get(0)], false, handles);
  }

  private boolean fails(int message, boolean first) {
    boolean down =
        Time.now() >= service.steadyTime(TROUBLE_FROM)
            && Time.now() < service.steadyTime(TROUBLE_TO);
    return switch (trouble) {
      case NONE, POSTPONED -> false;
      case FLAKY -> first && luck[message] < 0.05;
      case POISON, THREE_BAD -> !isGood(message);
      case ONE_CUSTOMER_DOWN -> down && key[message] == 0;
      case SOME_CUSTOMERS_DOWN -> down && key[message] < keys * 3 / 10;
      case OUTAGE -> down;
    };
  }

  private boolean isGood(int message) {
    return message < TROUBLE_FROM
        || !((trouble == Trouble.POISON && luck[message] < 0.02)
            || (trouble == Trouble.THREE_BAD && message < TROUBLE_FROM + 3));
  }

  void end(Call call) {
    running--;
    for (int each : call.handles) {
      if (handledAt[each] > 0) {
        duplicates++;
      } else {
        handledAt[each] = Time.now();
        handled.add(each);
      }
    }
  }

  /** Returns the good messages that no call has handled. */
  Set<Integer> open() {
    return IntStream.range(0, MESSAGES)
        .filter(each -> isGood(each) && handledAt[each] == 0)
        .boxed()
        .collect(Collectors.toCollection(HashSet::new));
  }

  /** Returns how many of these messages are good, and not handled. */
  long openAmong(List<Message> messages) {
    return messages.stream()
        .map(DrawnService::numberOf)
        .distinct()
        .filter(open()::contains)
        .count();
  }

  double[] waits() {
    return handled.stream().mapToDouble(each -> handledAt[each] - service.timeOf(each)).toArray();
  }

  /** Returns how many messages were handled after a later one, of their key or of any key. */
  int overtaken(boolean byKey) {
    int[] latest = new int[keys];
    Arrays.fill(latest, -1);
    int overtaken = 0;
    for (int each : handled) {
      int lane = byKey ? key[each] : 0;
      overtaken += each < latest[lane] ? 1 : 0;
      latest[lane] = Math.max(each, latest[lane]);
    }
    return overtaken;
  }

  @Override
  public String toString() {
    boolean slow = secondsToFail > 1 && trouble != Trouble.NONE && trouble != Trouble.POSTPONED;
    return String.format(
        Locale.ROOT,
        "calls of %.3f s%s, %s%s",
        seconds,
        uneven ? " (uneven)" : "",
        trouble == Trouble.NONE ? "no failure" : DrawnService.words(trouble),
        slow ? " (slow)" : "");
  }
}
