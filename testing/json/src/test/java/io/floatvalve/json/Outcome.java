package io.floatvalve.json;

import static java.util.stream.Collectors.joining;

import java.util.Objects;
import org.assertj.core.api.recursive.comparison.ComparingFields;
import org.assertj.core.api.recursive.comparison.RecursiveComparisonConfiguration;
import org.assertj.core.api.recursive.comparison.RecursiveComparisonDifferenceCalculator;

/** What has become of a value. The detail is an error, or the fields that have changed. */
record Outcome(End end, String detail) {
  enum End {
    WHOLE,
    NOT_WRITTEN,
    NOT_READ,
    CHANGED
  }

  private static final RecursiveComparisonConfiguration FIELD_BY_FIELD =
      RecursiveComparisonConfiguration.builder()
          .withIntrospectionStrategy(ComparingFields.COMPARING_FIELDS)
          .withEqualsForType(Objects::equals, Customer.class)
          .withEqualsForType((Object one, Object other) -> Objects.equals(one, other), Double.class)
          .build();

  static Outcome ofReading(byte[] json, Side side, Object expected) {
    Object read;
    try {
      read = side.reader().read(json, expected.getClass());
    } catch (Exception e) {
      return new Outcome(End.NOT_READ, e.toString());
    }
    String changed =
        new RecursiveComparisonDifferenceCalculator()
            .determineDifferences(read, expected, FIELD_BY_FIELD).stream()
                .map(each -> String.join(".", each.getDecomposedPath()))
                .collect(joining(" "));
    return new Outcome(changed.isEmpty() ? End.WHOLE : End.CHANGED, changed);
  }

  boolean isWhole() {
    return end == End.WHOLE;
  }
}
