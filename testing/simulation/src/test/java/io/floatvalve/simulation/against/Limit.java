package io.floatvalve.simulation.against;

import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The rate limit of a drawn service. A limit on bytes is counted in messages of average size. */
record Limit(Kind kind, double perSecond) {
  static final int AVERAGE_SIZE = 100;

  enum Kind {
    NONE,
    SECOND,
    MINUTE,
    BYTES
  }

  RateLimit[] create() {
    long count = (long) perPeriod();
    return switch (kind) {
      case NONE -> new RateLimit[0];
      case SECOND -> new RateLimit[] {RateLimit.messagesPerSecond(count)};
      case MINUTE -> new RateLimit[] {RateLimit.messages(count, Duration.ofMinutes(1))};
      case BYTES -> new RateLimit[] {RateLimit.bytesPerSecond(count * AVERAGE_SIZE)};
    };
  }

  private double period() {
    return kind == Kind.MINUTE ? 60 : 1;
  }

  private double perPeriod() {
    return perSecond * period();
  }

  @Override
  public String toString() {
    return switch (kind) {
      case NONE -> "";
      case SECOND -> ", limit " + (long) perSecond;
      case MINUTE -> ", limit " + (long) perPeriod() + " a minute";
      case BYTES -> ", limit " + (long) (perSecond * AVERAGE_SIZE) + " bytes";
    };
  }

  /** Records what one instance has passed through its limit. */
  static final class Use {
    private record Passage(double time, double amount) {}

    private final Limit limit;
    private final List<Passage> passages = new ArrayList<>();

    Use(Limit limit) {
      this.limit = limit;
    }

    void add(double time, List<Message> batch) {
      double bytes = batch.stream().mapToInt(each -> each.payload().length).sum();
      passages.add(
          new Passage(time, limit.kind == Kind.BYTES ? bytes / AVERAGE_SIZE : batch.size()));
    }

    double excess() {
      double batch = passages.stream().mapToDouble(Passage::amount).max().orElse(0);
      return Math.max(0, mostWithin(10) - 10 * limit.perPeriod() - batch);
    }

    double busiestPeriod() {
      return Math.max(limit.perPeriod(), mostWithin(0.99));
    }

    private double mostWithin(double periods) {
      double most = 0;
      double sum = 0;
      int oldest = 0;
      for (Passage each : passages) {
        sum += each.amount;
        while (each.time - passages.get(oldest).time >= periods * limit.period()) {
          sum -= passages.get(oldest++).amount;
        }
        most = Math.max(most, sum);
      }
      return most;
    }
  }
}
