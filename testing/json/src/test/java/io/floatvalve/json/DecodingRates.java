package io.floatvalve.json;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.spring.JsonCodecs;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Measures how fast the codecs decode, beside a prepared reader of the plain mapper. */
public final class DecodingRates {
  record Line(String skuCode, int quantity, BigDecimal unitPrice) {}

  record Order(String orderId, boolean paid, Instant placedAt, List<Line> lines) {}

  static final class LineBean {
    public String skuCode;
    public int quantity;
    public BigDecimal unitPrice;
  }

  static final class OrderBean {
    public String orderId;
    public boolean paid;
    public Instant placedAt;
    public List<LineBean> lines;
  }

  private enum Case {
    RECORDS(Order.class),
    FIELDS(OrderBean.class),
    MAP(Map.class),
    MAP_OF_DOUBLES(Map.class),
    SNAKE_CASE(Order.class);

    final Class<?> type;

    Case(Class<?> type) {
      this.type = type;
    }
  }

  private static final int ROUNDS = 15;
  private static final long ROUND_NANOS = 100_000_000;

  @SuppressWarnings("unused") // keeps the compiler from dropping the work
  private static volatile Object sink;

  private DecodingRates() {}

  /** The arguments are the version of Jackson, and the numbers of lines in an order. */
  public static void main(String[] arguments) throws Exception {
    int version = Integer.parseInt(arguments[0]);
    for (Case each : Case.values()) {
      List<String> cells = new ArrayList<>();
      for (String lines : List.of(arguments).subList(1, arguments.length)) {
        cells.add(measure(version, each, Integer.parseInt(lines)));
      }
      System.out.println(
          Stream.concat(Stream.of("Jackson " + version, each.name()), cells.stream())
              .collect(joining(" | ", "| ", " |")));
    }
  }

  private static String measure(int version, Case kind, int lines) throws Exception {
    var two = Peers.JACKSON_2.copy();
    var three = Peers.JACKSON_3.rebuild();
    if (kind == Case.SNAKE_CASE) {
      two.setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE);
      three.propertyNamingStrategy(tools.jackson.databind.PropertyNamingStrategies.SNAKE_CASE);
    }
    byte[] json =
        two.writeValueAsBytes(
            kind == Case.MAP_OF_DOUBLES
                ? Map.of("values", new Random(1).doubles(3L * lines).toArray())
                : order(lines));
    var reader2 = two.readerFor(kind.type);
    var reader3 = three.build().readerFor(kind.type);
    Callable<?> plain =
        version == 2 ? () -> reader2.readValue(json) : () -> reader3.readValue(json);
    Codec<?> codec =
        version == 2 ? JsonCodecs.using(Peers.JACKSON_2).of(kind.type) : JsonCodec.of(kind.type);
    Message message = Message.builder(json).contentType("application/json").build();

    double[] ratios = new double[ROUNDS];
    double[] noise = new double[ROUNDS];
    for (int round = -ROUNDS / 2; round < ROUNDS; round++) {
      double before = rate(plain);
      double ours = rate(() -> codec.decode(message));
      double after = rate(plain);
      if (round >= 0) {
        ratios[round] = 2 * ours / (before + after);
        noise[round] = Math.abs(after / before - 1);
      }
    }
    return "%,d bytes: %.2f (noise %.0f %%)"
        .formatted(json.length, median(ratios), 100 * median(noise));
  }

  private static Order order(int lines) {
    return new Order(
        "A17",
        true,
        Instant.parse("2026-03-01T10:00:00Z"),
        IntStream.range(0, lines)
            .mapToObj(i -> new Line("pen-" + i, i % 9, BigDecimal.valueOf(1990 + i, 2)))
            .toList());
  }

  private static double rate(Callable<?> decoding) throws Exception {
    long start = System.nanoTime();
    long calls = 0;
    for (int burst = 1; System.nanoTime() - start < ROUND_NANOS; burst += burst / 8 + 1) {
      for (int i = 0; i < burst; i++) {
        sink = decoding.call();
      }
      calls += burst;
    }
    return calls / (double) (System.nanoTime() - start);
  }

  private static double median(double[] values) {
    return Arrays.stream(values).sorted().toArray()[values.length / 2];
  }
}
