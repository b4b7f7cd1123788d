package io.floatvalve.test;

import io.floatvalve.rabbitmq.internal.topology.Binding;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides whether a binding matches a message, for each of RabbitMQ's own exchange types. */
final class BindingRules {
  static final Set<String> TYPES = Set.of("direct", "fanout", "topic", "headers");
  static final List<String> MATCH_MODES = List.of("all", "any", "all-with-x", "any-with-x");

  private static final String MATCH = "x-match";

  private BindingRules() {}

  static boolean matches(
      String type, Binding binding, List<String> keys, Map<String, Object> headers) {
    return switch (type) {
      case "direct" -> keys.contains(binding.routingKey());
      case "topic" -> keys.stream().anyMatch(key -> matchesTopic(binding.routingKey(), key));
      case "headers" -> matchesHeaders(binding, headers);
      case "fanout" -> true;
      default -> throw new IllegalArgumentException("unknown exchange type: " + type);
    };
  }

  private static boolean matchesTopic(String pattern, String key) {
    List<String> words = words(key);
    // Element n says whether the pattern so far matches the first n words.
    boolean[] matched = new boolean[words.size() + 1];
    matched[0] = true;
    for (String part : words(pattern)) {
      boolean[] before = matched;
      matched = new boolean[before.length];
      matched[0] = before[0] && part.equals("#");
      for (int n = 1; n < matched.length; n++) {
        matched[n] =
            part.equals("#")
                ? before[n] || matched[n - 1]
                : before[n - 1] && (part.equals("*") || part.equals(words.get(n - 1)));
      }
    }
    return matched[words.size()];
  }

  private static List<String> words(String key) {
    return key.isEmpty() ? List.of() : Arrays.asList(key.split("\\.", -1));
  }

  static String matchMode(Binding binding) {
    return String.valueOf(binding.arguments().getOrDefault(MATCH, "all"));
  }

  private static boolean matchesHeaders(Binding binding, Map<String, Object> headers) {
    String mode = matchMode(binding);
    Stream<String> names =
        binding.arguments().keySet().stream()
            .filter(
                name -> mode.endsWith("-with-x") ? !name.equals(MATCH) : !name.startsWith("x-"));
    Predicate<String> equal = name -> isSame(binding.arguments().get(name), headers.get(name));
    return mode.startsWith("all") ? names.allMatch(equal) : names.anyMatch(equal);
  }

  /** Compares like RabbitMQ, for which the width of an integer makes no difference. */
  static boolean isSame(@Nullable Object one, @Nullable Object other) {
    return Objects.equals(comparable(one), comparable(other));
  }

  private static @Nullable Object comparable(@Nullable Object value) {
    if (value instanceof Byte || value instanceof Short || value instanceof Integer) {
      return ((Number) value).longValue();
    }
    return value instanceof byte[] bytes ? ByteBuffer.wrap(bytes) : value;
  }
}
