package shop;

import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Turns the headers of a call into text, without what differs between two runs on Spring. */
final class SeenHeaders {
  /** Of these, only the presence counts. */
  private static final Set<String> ARBITRARY = Set.of("id", "timestamp", "amqp_deliveryTag");

  private SeenHeaders() {}

  static List<Map<String, String>> of(List<Map<String, Object>> calls, String queue) {
    return calls.stream().map(headers -> asText(headers, queue)).toList();
  }

  private static Map<String, String> asText(Map<?, ?> headers, String queue) {
    Map<String, String> texts = new TreeMap<>();
    headers.forEach(
        (name, value) ->
            texts.put(name.toString(), ARBITRARY.contains(name) ? "any" : asText(value, queue)));
    return texts;
  }

  private static String asText(Object value, String queue) {
    if (value instanceof Map<?, ?> table) {
      return asText(table, queue).toString();
    }
    if (value instanceof List<?> array) {
      return array.stream().map(each -> asText(each, queue)).toList().toString();
    }
    return value instanceof Date
        ? "any"
        : String.valueOf(value).replace(queue, "QUEUE").replaceAll("^amq[.]ctag-.*", "generated");
  }
}
