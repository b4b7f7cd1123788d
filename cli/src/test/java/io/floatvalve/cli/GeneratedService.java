package io.floatvalve.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;
import org.HdrHistogram.Histogram;

/**
 * Writes the logs of a simulated service. Messages arrive at random times, and the first free
 * handler of any instance takes each. So the waits follow from the traffic and the calls.
 */
final class GeneratedService {
  static final int DAY = 86_400;
  private static final int INTERVAL = 10;

  /** A property of the calls of an instance at a second of the run. */
  interface OfCalls {
    double at(int instance, double second);
  }

  int instances = 3;
  int handlers = 4;
  int seconds = DAY;
  DoubleUnaryOperator perSecond = second -> 2;
  DoubleUnaryOperator deliveredAt = second -> second;
  OfCalls callMillis = (instance, second) -> 100;
  OfCalls failingShare = (instance, second) -> 0;
  double spread = 0.5;
  double longJobShare;
  boolean hasPublishTime = true;
  boolean logsFindings;
  boolean namesProcesses = true;

  /** The seconds at which the instances begin to be replaced, one after the other. */
  final List<Integer> deployments = new ArrayList<>();

  private record Handler(int instance, double freeAt) {}

  private record Line(int instance, String stage) {}

  /** From the start of each time in which messages waited for a handler, to its end. */
  private final TreeMap<Double, Double> backlogs = new TreeMap<>();

  private final Random random;
  private final TreeMap<Long, Map<Line, Histogram>> intervals = new TreeMap<>();
  private final Map<Path, StringBuilder> files = new HashMap<>();

  GeneratedService(long seed) {
    random = new Random(seed * 0x9e3779b97f4a7c15L);
  }

  /** Draws quiet nights, bursts, long jobs, rare retries and rolling deployments. */
  static GeneratedService healthyDay(long seed) {
    GeneratedService day = new GeneratedService(seed);
    Random random = day.random;
    double millis = List.of(5, 40, 150, 400, 2_000, 30_000).get(random.nextInt(6));
    day.instances = 2 + random.nextInt(2);
    day.handlers = random.nextBoolean() ? 4 : 16;
    day.spread = random.nextDouble(0.2, 1.1);
    day.longJobShare = random.nextBoolean() && millis < 1_000 ? 0.001 : 0;
    double failing = List.of(0.0, 0.001, 0.01).get(random.nextInt(3));
    double capacity =
        day.instances * day.handlers / (millis / 1e3 * Math.exp(day.spread * day.spread / 2));
    double peak = Math.min(capacity / 2, List.of(0.05, 0.5, 5.0).get(random.nextInt(3)));
    double night = random.nextBoolean() ? 0 : 0.02;
    Map<Integer, Double> bursts = new HashMap<>();
    for (int i = List.of(0, 8, 40).get(random.nextInt(3)); i > 0; i--) {
      bursts.put(random.nextInt(DAY), Math.min(3_000, capacity * random.nextDouble(2, 30)));
    }
    day.deployments.addAll(
        random
            .ints(random.nextInt(4), 100, DAY / INTERVAL - 100)
            .map(i -> i * INTERVAL)
            .boxed()
            .toList());
    DoubleUnaryOperator load =
        second -> Math.max(night, Math.sin(2 * Math.PI * (second / DAY - 0.2)));
    day.perSecond =
        second -> peak * load.applyAsDouble(second) + bursts.getOrDefault((int) second, 0.0);
    day.callMillis = (instance, second) -> millis * (1 + 0.3 * load.applyAsDouble(second));
    day.failingShare = (instance, second) -> failing;
    return day;
  }

  /** Returns the folders of the instances. */
  String[] writeTo(Path folder) throws IOException {
    PriorityQueue<Handler> free = new PriorityQueue<>(Comparator.comparingDouble(Handler::freeAt));
    IntStream.range(0, instances * handlers).forEach(i -> free.add(new Handler(i % instances, 0)));
    for (int second = 0; second < seconds; second++) {
      double rate = perSecond.applyAsDouble(second);
      for (double at = random.nextExponential() / rate;
          at < 1;
          at += random.nextExponential() / rate) {
        free.add(handle(free.remove(), second + at));
      }
      flush(folder, second / INTERVAL);
    }
    flush(folder, seconds / INTERVAL);
    for (Map.Entry<Path, StringBuilder> each : files.entrySet()) {
      Files.createDirectories(each.getKey().getParent());
      Files.writeString(each.getKey(), each.getValue());
    }
    return IntStream.range(0, instances)
        .mapToObj(i -> folder.resolve("pod-" + i).toString())
        .toArray(String[]::new);
  }

  private Handler handle(Handler handler, double published) {
    int instance = handler.instance;
    double delivered =
        deliveredAt.applyAsDouble(published) + 0.003 * Math.exp(random.nextGaussian());
    double start = Math.max(handler.freeAt, delivered);
    if (logsFindings && start > delivered) {
      Map.Entry<Double, Double> last = backlogs.lastEntry();
      backlogs.merge(
          last != null && last.getValue() >= delivered ? last.getKey() : delivered,
          start,
          Math::max);
    }
    double cold = 0.5 * Math.exp((startOfProcess(instance, start) - start) / 8);
    double usual = callMillis.at(instance, start) / 1e3 * Math.exp(spread * random.nextGaussian());
    boolean fails = random.nextDouble() < failingShare.at(instance, start);
    double call = fails ? 0.0004 : cold + (random.nextDouble() < longJobShare ? 200 : 1) * usual;
    double prefetched = Math.min(0.1 * (start - published), 4);
    record(instance, "prefetch", start, prefetched);
    record(instance, "handler", start + call, call);
    double end = start + call + (fails ? 60 + usual : 0);
    if (fails) {
      record(instance, "failed_calls", start + call, call);
      record(instance, "handler", end, usual);
    }
    if (hasPublishTime) {
      record(instance, "transit", start, start - published - prefetched);
      record(instance, "end_to_end", end, end - published);
      if (fails) {
        record(instance, "retried_messages", end, end - published);
      }
    }
    return new Handler(instance, start + call);
  }

  private int startOfProcess(int instance, double second) {
    int start = 0;
    for (int each : deployments) {
      int replaced = each + 30 * instance;
      start = replaced <= second ? Math.max(start, replaced) : start;
    }
    return start;
  }

  private void record(int instance, String stage, double at, double duration) {
    intervals
        .computeIfAbsent((long) (at / INTERVAL), any -> new LinkedHashMap<>())
        .computeIfAbsent(new Line(instance, stage), any -> Logs.histogram(2))
        .recordValue((long) (1e9 * duration));
  }

  private void flush(Path folder, long before) {
    while (!intervals.isEmpty() && intervals.firstKey() < before) {
      long second = intervals.firstKey() * INTERVAL;
      intervals
          .pollFirstEntry()
          .getValue()
          .forEach(
              (line, values) -> {
                int started = startOfProcess(line.instance, (double) second);
                Path file =
                    folder
                        .resolve("pod-" + line.instance)
                        .resolve(second / DAY + "-" + started + ".hlog");
                String header =
                    namesProcesses
                        ? "#[Process: pod-" + line.instance + " (pid " + (1 + started) + ")]\n"
                        : "";
                double phase = (started / INTERVAL + 37 * line.instance) % 100 / 100.0;
                files
                    .computeIfAbsent(file, any -> new StringBuilder(header))
                    .append(
                        Logs.line(
                            "billing." + line.stage,
                            Logs.START + phase + (double) second,
                            INTERVAL,
                            values))
                    .append(line.stage.equals("handler") ? findings((double) second) : "");
              });
    }
  }

  /** Returns the lines of an interval. The finding begins when messages have waited for 2 s. */
  private String findings(double second) {
    StringBuilder lines = new StringBuilder();
    backlogs
        .subMap(Objects.requireNonNullElse(backlogs.floorKey(second), second), second + INTERVAL)
        .forEach(
            (from, to) -> {
              long began = from.longValue() + 2;
              long until = (long) Math.min(to, second + INTERVAL);
              if (to > second && until > began) {
                lines.append(Logs.finding("handlers-busy", Logs.START + began, Logs.START + until));
              }
            });
    return lines.toString();
  }
}
