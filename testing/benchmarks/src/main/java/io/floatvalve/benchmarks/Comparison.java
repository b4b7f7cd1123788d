package io.floatvalve.benchmarks;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * Measures several clients, one after the other, and repeats this for several rounds. Compares each
 * client with the first one, the reference. The reference is measured twice in each round: the
 * ratio of its two results shows how much results vary on this machine.
 */
public final class Comparison<C> {
  /** The work that is measured with each client. */
  @FunctionalInterface
  public interface Run<C> {
    Progress with(C client) throws Exception;
  }

  /** A client and its results, one for each round. */
  public record Entry<C>(String name, C client, List<Progress> runs) {}

  /**
   * The median of a measured value over all rounds, and how it compares with the reference client.
   *
   * @param ratio the median of the ratios between this client and the reference client in each
   *     round
   * @param lowest the lowest ratio
   * @param highest the highest ratio
   */
  public record Figure(double median, double ratio, double lowest, double highest) {
    String ratios() {
      return String.format(Locale.ROOT, "%.2f [%.2f to %.2f]", ratio, lowest, highest);
    }

    /** Returns the ratio and its range as two cells of a table. */
    String cells() {
      return String.format(Locale.ROOT, "%.2f | %.2f to %.2f", ratio, lowest, highest);
    }
  }

  private final List<Entry<C>> entries = new ArrayList<>();
  private @Nullable Entry<C> secondReference;

  public Comparison(String reference, C client) {
    add(reference, client);
    add(reference + " again", client);
  }

  public Comparison<C> add(String name, C client) {
    entries.add(new Entry<>(name, client, new ArrayList<>()));
    return this;
  }

  /** Adds a client with whose rate all clients are compared too. */
  Comparison<C> addSecondReference(String name, C client) {
    add(name, client);
    secondReference = entries.get(entries.size() - 1);
    return this;
  }

  @Nullable Entry<C> secondReference() {
    return secondReference;
  }

  /** Returns whether the measured runs had a fixed rate, so that only their latencies differ. */
  boolean isPaced() {
    return entries.get(0).runs().get(0).isPaced();
  }

  /**
   * Measures each client once in each round. The results of an additional first round are ignored,
   * because it is a warm-up.
   */
  public void measureClients(int rounds, Run<C> run) throws Exception {
    measureClients(rounds, true, run);
  }

  public void measureClients(int rounds, boolean warmsUp, Run<C> run) throws Exception {
    for (int round = warmsUp ? 0 : 1; round <= rounds; round++) {
      List<Entry<C>> order = new ArrayList<>(entries);
      Collections.rotate(order, round);
      if (round % 2 == 1) {
        Collections.reverse(order);
      }
      for (Entry<C> each : order) {
        Progress progress = run.with(each.client());
        if (round > 0) {
          each.runs().add(progress);
        }
      }
    }
  }

  public List<Entry<C>> entries() {
    return entries;
  }

  /** Returns the median of a measured value, and how it compares with the reference client. */
  public Figure figure(Entry<?> entry, ToDoubleFunction<Progress> figure) {
    return figure(entry, entries.get(0), figure);
  }

  Figure figure(Entry<?> entry, Entry<?> other, ToDoubleFunction<Progress> figure) {
    List<Progress> reference = other.runs();
    double[] values = entry.runs().stream().mapToDouble(figure).sorted().toArray();
    double[] ratios = new double[values.length];
    for (int i = 0; i < ratios.length; i++) {
      ratios[i] =
          figure.applyAsDouble(entry.runs().get(i)) / figure.applyAsDouble(reference.get(i));
    }
    Arrays.sort(ratios);
    int middle = ratios.length / 2;
    return new Figure(values[middle], ratios[middle], ratios[0], ratios[ratios.length - 1]);
  }

  /** Prints the CPU time for each message by thread name, as the mean of all rounds. */
  public void printThreads() {
    for (Entry<C> each : entries) {
      Map<String, Long> nanos = new HashMap<>();
      long messages = 0;
      for (Progress run : each.runs()) {
        run.cpuNanosByThread().forEach((thread, used) -> nanos.merge(thread, used, Long::sum));
        messages += run.measured();
      }
      double all = nanos.values().stream().mapToLong(Long::longValue).sum() / 1e3 / messages;
      String title =
          String.format(
              Locale.ROOT, "%n%s: %.3f microseconds of CPU for each message", each.name(), all);
      CpuTime.print(title, nanos, 1e3 * messages);
    }
  }

  /** Prints the results as a table. */
  void print(String title) {
    System.out.printf("%n%s%n%-42s %12s %24s %24s%n", title, "", "messages/s", "ratio", "CPU");
    for (Entry<C> each : entries) {
      Figure rate = figure(each, Progress::messagesPerSecond);
      System.out.printf(
          Locale.ROOT,
          "%-42s %,12.0f %24s %24s%n",
          each.name(),
          rate.median(),
          rate.ratios(),
          figure(each, Progress::cpuMicros).ratios());
    }
  }
}
