package io.floatvalve.spring.internal.hints;

import java.lang.reflect.Type;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.BindingReflectionHintsRegistrar;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.util.ClassUtils;

/**
 * The hints for reading and writing a type as JSON. Spring follows its type arguments and its
 * properties, and this class adds the elements of arrays and the subclasses of sealed types.
 */
final class JsonHints {
  private static final BindingReflectionHintsRegistrar BINDING =
      new BindingReflectionHintsRegistrar();

  private JsonHints() {}

  static void register(ReflectionHints hints, Type type, @Nullable ClassLoader loader) {
    Set<Type> seen = new HashSet<>();
    Queue<Type> pending = new ArrayDeque<>(List.of(type));
    for (Type next = pending.poll(); next != null; next = pending.poll()) {
      if (seen.add(next)) {
        BINDING.registerReflectionHints(hints, next);
        typesIn(next, loader).map(JsonHints::hiddenIn).forEach(pending::addAll);
      }
    }
  }

  private static List<Class<?>> hiddenIn(Class<?> type) {
    if (type.isArray()) {
      return List.of(type.getComponentType());
    }
    boolean isOwnSealed = type.isSealed() && type.getClassLoader() != null;
    return isOwnSealed ? List.of(type.getPermittedSubclasses()) : List.of();
  }

  private static Stream<Class<?>> typesIn(Type type, @Nullable ClassLoader loader) {
    ReflectionHints reached = new ReflectionHints();
    BINDING.registerReflectionHints(reached, type);
    return reached
        .typeHints()
        .map(each -> each.getType().getName())
        .filter(name -> ClassUtils.isPresent(name, loader))
        .map(name -> ClassUtils.resolveClassName(name, loader));
  }
}
