package io.floatvalve.internal.codec;

import io.floatvalve.internal.base.CauseChain;
import io.floatvalve.internal.base.RedactedException;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Objects;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the exceptions of Pulsar's schemas and Spring's converters, whose texts quote the
 * message. The new text has the classes of the exceptions, and what {@link JsonError} can say if
 * one of them is Jackson's. It reads those by reflection, because that can be Jackson 2, Jackson 3
 * or the copy in Pulsar's client.
 */
public final class LibraryErrors {
  private LibraryErrors() {}

  public static RedactedException ofReading(Throwable thrown) {
    return redact(
        thrown,
        (error, jackson) -> error.insteadOf(jackson, (Class<?>) get(jackson, "getTargetType")));
  }

  public static RedactedException ofWriting(Throwable thrown) {
    return redact(thrown, JsonError::insteadOfWriting);
  }

  private static RedactedException redact(
      Throwable thrown, BiFunction<JsonError, Throwable, Exception> explain) {
    List<Throwable> chain = CauseChain.of(thrown);
    String kinds =
        chain.stream()
            .map(each -> each.getClass().getSimpleName())
            .distinct()
            .collect(Collectors.joining(", caused by "));
    for (Throwable each : chain) {
      if (JsonError.isOfJackson(each.getClass().getName())) {
        Exception json = explain.apply(pathOf(each), each);
        return new RedactedException(
            json.getMessage() + " (" + kinds + ")", json.getCause(), thrown);
      }
    }
    return new RedactedException(
        kinds + " (the text is left out, because it can quote the message)", null, thrown);
  }

  private static JsonError pathOf(Throwable jackson) {
    List<?> path = get(jackson, "getPath") instanceof List<?> steps ? steps : List.of();
    Object root = path.isEmpty() ? null : ownerOf(path.get(0));
    JsonError error =
        new JsonError(root == null ? null : JsonError.classOf(root), any -> Stream.of());
    for (Object step : path) {
      error.enter(
          ownerOf(step),
          (String) get(step, "getFieldName", "getPropertyName"),
          (int) Objects.requireNonNullElse(get(step, "getIndex"), -1));
    }
    return error;
  }

  private static @Nullable Object ownerOf(Object step) {
    return get(step, "getFrom", "from");
  }

  /** Calls the getter that has one of these names. Returns null if there is none. */
  private static @Nullable Object get(Object target, String... names) {
    for (Method each : target.getClass().getMethods()) {
      if (each.getParameterCount() == 0 && List.of(names).contains(each.getName())) {
        try {
          return each.invoke(target);
        } catch (ReflectiveOperationException e) {
          return null; // the error then names no field
        }
      }
    }
    return null;
  }
}
