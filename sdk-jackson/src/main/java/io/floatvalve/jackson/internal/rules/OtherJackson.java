package io.floatvalve.jackson.internal.rules;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds what a class has prepared for the other version of Jackson. Each version silently ignores
 * the annotations in the other's package {@code databind}, and takes its trees for beans. The
 * methods return the text of the error, or null.
 */
public enum OtherJackson {
  VERSION_2(2, "com.fasterxml.jackson", 3, "tools.jackson"),
  VERSION_3(3, "tools.jackson", 2, "com.fasterxml.jackson");

  /** Gives the annotation of a class or member, including those of mix-ins. */
  public interface Annotations
      extends Function<Class<? extends Annotation>, @Nullable Annotation> {}

  /** The attributes that name code which changes the JSON. */
  private static final List<String> CODE =
      List.of("using", "contentUsing", "keyUsing", "converter", "contentConverter", "value");

  private final String prefix;
  private final String ownPrefix;
  private final String problem;

  OtherJackson(int version, String prefix, int own, String ownPrefix) {
    this.prefix = prefix;
    this.ownPrefix = ownPrefix;
    problem =
        " is from Jackson %d, but this codec uses Jackson %d. Use the one from %s.databind"
            .formatted(version, own, ownPrefix);
  }

  public @Nullable String inWriting(Class<?> type, Annotations annotations, boolean mapperNames) {
    String naming = mapperNames ? null : find(annotations, CODE, "Naming");
    return isTree(type) ? "JsonNode" + problem : naming != null ? naming : inWriting(annotations);
  }

  public @Nullable String inWriting(Annotations member) {
    return find(member, CODE, "Serialize");
  }

  public @Nullable String inReading(Class<?> type, Annotations annotations) {
    String builder =
        needsBuilder(type) ? find(annotations, List.of("builder"), "Deserialize") : null;
    return isTree(type) ? "JsonNode" + problem : builder != null ? builder : inReading(annotations);
  }

  public @Nullable String inReading(Annotations member) {
    return find(member, CODE, "Deserialize");
  }

  private boolean isTree(Class<?> type) {
    String name = type.getName();
    return name.equals(prefix + ".databind.JsonNode")
        || name.startsWith(prefix + ".databind.node.");
  }

  /** Without its builder, such a class would lack the builder's default values. */
  private static boolean needsBuilder(Class<?> type) {
    return !type.isRecord()
        && Stream.of(type.getDeclaredConstructors())
            .noneMatch(
                each -> each.getParameterCount() == 0 || Modifier.isPublic(each.getModifiers()));
  }

  private @Nullable String find(Annotations annotations, List<String> attributes, String kind) {
    String name = ".databind.annotation.Json" + kind;
    Annotation other = get(annotations, prefix + name);
    return other != null
            && get(annotations, ownPrefix + name) == null
            && Stream.of(other.annotationType().getDeclaredMethods())
                .anyMatch(each -> attributes.contains(each.getName()) && namesCode(other, each))
        ? "@Json" + kind + problem + ".annotation, beside it or instead of it"
        : null;
  }

  private static @Nullable Annotation get(Annotations annotations, String name) {
    try {
      return annotations.apply(Class.forName(name).asSubclass(Annotation.class));
    } catch (ClassNotFoundException e) {
      return null; // then no class has this annotation at run time
    }
  }

  /** Jackson's own code for {@code java.time} and for camel case only does what both do anyway. */
  private static boolean namesCode(Annotation annotation, Method attribute) {
    try {
      Class<?> code = (Class<?>) attribute.invoke(annotation);
      return code != attribute.getDefaultValue()
          && !code.getName().matches(".*jackson.*(jsr310|javatime|LowerCamelCase).*");
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(attribute + " cannot be read", e);
    }
  }
}
