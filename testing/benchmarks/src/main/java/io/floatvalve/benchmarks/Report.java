package io.floatvalve.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Writes the results into the page of benchmarks, with a chart for each comparison. */
final class Report {
  static final int PACED_RATE = 2_000;

  /**
   * Multiplies the number of messages for runs with Pulsar. Its client is faster, because it sends
   * batches.
   */
  static final int PULSAR_FACTOR = 10;

  /** A measured case. */
  enum Case {
    PUBLISH("Publishing, with confirms"),
    CONSUME("Consuming, with acknowledgements"),
    LATENCY("Time until the confirm, at " + PACED_RATE + " messages per second");

    final String title;

    Case(String title) {
      this.title = title;
    }
  }

  private record Section(String broker, Case what, Comparison<?> comparison) {
    String image() {
      return (broker + "-" + what).toLowerCase(Locale.ROOT) + ".svg";
    }
  }

  private final int messages;
  private final int size;
  private final int rounds;
  private final int bulkMillis;
  private final Map<String, Comparison<?>> bulk = new LinkedHashMap<>();
  private final List<Section> sections = new ArrayList<>();

  Report(int messages, int size, int rounds, int bulkMillis) {
    this.bulkMillis = bulkMillis;
    this.messages = messages;
    this.size = size;
    this.rounds = rounds;
  }

  void add(String broker, Case what, Comparison<?> comparison) {
    sections.add(new Section(broker, what, comparison));
  }

  void addBulk(String title, Comparison<?> comparison) {
    bulk.put(title, comparison);
  }

  void write(Path folder) throws IOException {
    StringBuilder page = new StringBuilder();
    page.append(
        String.format(
            Locale.ROOT,
            """
            This run used Java %s, with %d rounds (at most 3 for latencies). A bulk case \
            repeated its work for at least %,d ms. The other cases had %,d messages of %d bytes on \
            RabbitMQ, and ten times as many on Pulsar.
            """,
            System.getProperty("java.specification.version"),
            rounds,
            bulkMillis,
            messages,
            size));
    page.append(bulkTables());
    Path images = Files.createDirectories(folder.resolve("images"));
    for (Section section : sections) {
      page.append("\n### ").append(section.broker()).append(": ").append(section.what().title);
      page.append("\n\n![").append(section.what().title).append("](images/");
      page.append(section.image()).append(")\n\n");
      writeTable(page, section.comparison());
      Files.writeString(images.resolve(section.image()), chart(section).toSvg());
    }
    new ResultsSection("all").replace(folder.resolve("benchmarks.md"), page.toString());
  }

  String bulkTables() {
    StringBuilder tables = new StringBuilder();
    bulk.forEach((title, comparison) -> tables.append(titledTable(title, comparison)));
    return tables.toString();
  }

  static String titledTable(String title, Comparison<?> comparison) {
    StringBuilder table = new StringBuilder("\n### " + title + "\n\n");
    writeTable(table, comparison);
    return table.toString();
  }

  private static void writeTable(StringBuilder page, Comparison<?> comparison) {
    if (comparison.isPaced()) {
      writeLatencies(page, comparison);
    } else {
      writeRates(page, comparison);
    }
  }

  private static void writeLatencies(StringBuilder page, Comparison<?> comparison) {
    page.append(
        "| | median | 99 % | ratio of the medians | range |\n| --- | --- | --- | --- | --- |\n");
    for (Comparison.Entry<?> each : comparison.entries()) {
      Comparison.Figure median = comparison.figure(each, run -> run.latencyMicros(50));
      Comparison.Figure high = comparison.figure(each, run -> run.latencyMicros(99));
      page.append(
          String.format(
              Locale.ROOT,
              "| %s | %.2f ms | %.2f ms | %s |%n",
              each.name(),
              median.median() / 1e3,
              high.median() / 1e3,
              median.cells()));
    }
  }

  private static void writeRates(StringBuilder page, Comparison<?> comparison) {
    Comparison.Entry<?> second = comparison.secondReference();
    page.append("| | messages per second | ratio | range |");
    page.append(second == null ? "" : " ratio to " + second.name() + " | range |");
    page.append(" CPU time, ratio | allocated, ratio |\n");
    page.append("| --- ".repeat(second == null ? 6 : 8)).append("|\n");
    for (Comparison.Entry<?> each : comparison.entries()) {
      Comparison.Figure rate = comparison.figure(each, Progress::messagesPerSecond);
      String ratios = rate.cells();
      if (second != null) {
        ratios += " | " + comparison.figure(each, second, Progress::messagesPerSecond).cells();
      }
      page.append(
          String.format(
              Locale.ROOT,
              "| %s | %,.0f | %s | %.2f | %.2f |%n",
              each.name(),
              rate.median(),
              ratios,
              comparison.figure(each, Progress::cpuMicros).ratio(),
              comparison.figure(each, Progress::allocatedBytes).ratio()));
    }
  }

  private static BarChart chart(Section section) {
    BarChart chart = new BarChart(section.broker() + ": " + section.what().title);
    Comparison<?> comparison = section.comparison();
    for (Comparison.Entry<?> each : comparison.entries()) {
      if (section.what() == Case.LATENCY) {
        double millis = comparison.figure(each, run -> run.latencyMicros(50)).median() / 1e3;
        chart.addBar(each.name(), millis, String.format(Locale.ROOT, "%.2f ms", millis));
      } else {
        double rate = comparison.figure(each, Progress::messagesPerSecond).median();
        chart.addBar(each.name(), rate, String.format(Locale.ROOT, "%,.0f per second", rate));
      }
    }
    return chart;
  }
}
