package io.floatvalve.demo;

import io.floatvalve.Latency;
import io.floatvalve.Latency.Stage;
import io.floatvalve.PublishOutcome.Kind;
import java.util.Map;
import org.HdrHistogram.Histogram;

/** Prints what {@link Outcomes} has counted and measured. */
final class OutcomeTables {
  private OutcomeTables() {}

  static void printOutcomes(Map<Kind, Integer> outcomes, Map<String, Integer> received, int lines) {
    System.out.printf("%n%-11s %8s  %s%n", "OUTCOME", "MESSAGES", "MEANING");
    outcomes.forEach(
        (kind, count) -> System.out.printf("%-11s %,8d  %s%n", name(kind), count, meaning(kind)));
    long twice = received.values().stream().filter(times -> times > 1).count();
    System.out.println();
    if (outcomes.size() > 1) {
      System.out.println("Messages that were not confirmed were published again.");
    }
    System.out.printf("Received: %,d of %,d lines", received.size(), lines);
    System.out.printf(", %,d of them twice, as their confirms were lost.%n", twice);
  }

  private static String name(Kind kind) {
    return switch (kind) {
      case CONFIRMED -> "Confirmed";
      case RETURNED -> "Returned";
      case NACKED -> "Nacked";
      case UNKNOWN -> "Unknown";
      case NOT_SENT -> "NotSent";
    };
  }

  private static String meaning(Kind kind) {
    return switch (kind) {
      case CONFIRMED -> "The broker has stored it.";
      case RETURNED -> "No queue is bound to its routing key.";
      case NACKED -> "The queue was full and refused it.";
      case UNKNOWN -> "The connection was lost before the confirm; it may be stored or not.";
      case NOT_SENT -> "It did not leave this process.";
    };
  }

  static void printLatencies(Latency publisher, Latency withoutFaults, Histogram timeToHandler) {
    System.out.printf("%n%-40s %8s %8s %8s%n", "LATENCY (ms)", "50 %", "99 %", "MAX");
    printLatency("until confirmed, all lines", publisher.histogram(Stage.PUBLISH));
    printLatency("until confirmed, after the faults", withoutFaults.histogram(Stage.PUBLISH));
    printLatency("until handled, after the faults", timeToHandler);
  }

  private static void printLatency(String name, Histogram nanos) {
    System.out.printf(
        "%-40s %8.1f %8.1f %8.1f%n",
        name,
        nanos.getValueAtPercentile(50) / 1e6,
        nanos.getValueAtPercentile(99) / 1e6,
        nanos.getMaxValue() / 1e6);
  }
}
