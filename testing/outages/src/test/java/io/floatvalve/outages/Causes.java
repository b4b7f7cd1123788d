package io.floatvalve.outages;

import static java.util.stream.Collectors.joining;

import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Lists what {@code backOffOn} passes to its predicates. */
final class Causes {
  private Causes() {}

  static List<Throwable> of(Throwable error) {
    return Stream.iterate(error, Objects::nonNull, Throwable::getCause).toList();
  }

  static String describe(Throwable error) {
    return of(error).stream()
        .map(
            e ->
                e.getClass().getSimpleName()
                    + (e instanceof SQLException s ? " " + s.getSQLState() : ""))
        .collect(joining(" < "));
  }
}
