package io.floatvalve.cli;

import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.BiPredicate;
import org.HdrHistogram.Histogram;

/**
 * Writes the log of a service with many pairs of a publisher and a consumer, such as {@code
 * events-7} and {@code worker-7}. Each histogram is one of a few for its latency, so that writing
 * hours takes only seconds.
 */
final class LargeService {
  private static final int INTERVAL = 10;
  private static final int VARIANTS = 20;

  private record Shape(double millis, int messages, int variant) {}

  int pairs = 150;
  int seconds = 7200;

  /** Tells whether the handler of a pair is slow at a second of the run. */
  BiPredicate<Integer, Integer> isSlow = (pair, second) -> false;

  private final Random random = new Random(1);
  private final Map<Shape, String> encoded = new HashMap<>();

  /** Takes a file and a number of pairs, and writes two hours with one slow consumer. */
  public static void main(String[] args) throws IOException {
    LargeService service = new LargeService();
    service.pairs = Integer.parseInt(args[1]);
    service.isSlow = (pair, second) -> pair == service.pairs / 2 && second / 600 == 7;
    service.writeTo(Path.of(args[0]));
  }

  /** Of every ten pairs, the last is the busiest. */
  String writeTo(Path file) throws IOException {
    try (Writer log = Files.newBufferedWriter(file)) {
      for (int second = 0; second < seconds; second += INTERVAL) {
        for (int pair = 0; pair < pairs; pair++) {
          log.write(lines(pair, second));
        }
      }
    }
    return file.toString();
  }

  private String lines(int pair, int second) {
    double call = isSlow.test(pair, second) ? 400 : 20;
    List<Map.Entry<String, Double>> stages =
        List.of(
            Map.entry("events-" + pair + ".publish", 4.0),
            Map.entry("events-" + pair + ".send_queue", 0.1),
            Map.entry("events-" + pair + ".confirm", 3.8),
            Map.entry("worker-" + pair + ".transit", 3.0),
            Map.entry("worker-" + pair + ".prefetch", 0.2),
            Map.entry("worker-" + pair + ".handler", call),
            Map.entry("worker-" + pair + ".end_to_end", call + 3.2));
    StringBuilder lines = new StringBuilder();
    for (Map.Entry<String, Double> stage : stages) {
      Shape shape = new Shape(stage.getValue(), 100 + 20 * (pair % 10), random.nextInt(VARIANTS));
      lines.append("Tag=" + stage.getKey() + "," + (Logs.START + second) + "," + INTERVAL + ",");
      lines.append(encoded.computeIfAbsent(shape, this::encode));
    }
    return lines.toString();
  }

  /** Returns the end of a line: the maximum and the histogram. */
  private String encode(Shape shape) {
    Histogram values = Logs.histogram(2);
    for (int i = 0; i < shape.messages; i++) {
      values.recordValue((long) (1e6 * shape.millis * Math.exp(0.5 * random.nextGaussian())));
    }
    return Logs.line("any", 0, INTERVAL, values).split(",", 4)[3];
  }
}
