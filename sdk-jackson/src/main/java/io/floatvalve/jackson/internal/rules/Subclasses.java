package io.floatvalve.jackson.internal.rules;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The names by which messages choose among the subclasses of a sealed type. A name is only
 * compared, so it never loads a class.
 */
public final class Subclasses {
  private final Class<?> sealed;
  private final Map<String, Class<?>> byName = new TreeMap<>();

  Subclasses(Class<?> sealed) {
    this.sealed = sealed;
    add(sealed);
  }

  private void add(Class<?> type) {
    if (type.isEnum() || !Modifier.isAbstract(type.getModifiers())) {
      Class<?> other = byName.put(type.getSimpleName(), type);
      if (other != null && other != type) {
        throw new IllegalArgumentException(
            ("%s and %s have the same simple name, so a message cannot say which subclass of %s it"
                    + " has. Rename one of them, or add @JsonTypeInfo")
                .formatted(other.getName(), type.getName(), sealed.getName()));
      }
    }
    if (type.isSealed() && !type.isEnum()) {
      for (Class<?> each : type.getPermittedSubclasses()) {
        add(each);
      }
    }
  }

  static String nameOf(Object value) {
    return (value instanceof Enum<?> constant ? constant.getDeclaringClass() : value.getClass())
        .getSimpleName();
  }

  /** Returns the header in which Spring AMQP names the class of a message, or null. */
  public static @Nullable String typeId(Message message) {
    Object id = message.headers().get("__TypeId__");
    return id instanceof byte[] bytes
        ? new String(bytes, UTF_8)
        : id == null ? null : id.toString();
  }

  /** Throws an {@link IllegalArgumentException} unless the message names exactly one subclass. */
  Class<?> namedBy(Message message) {
    String type = message.type();
    String id = typeId(message);
    Class<?> ofType = type == null ? null : byName.get(type);
    Class<?> ofId = id == null ? null : withTypeId(id);
    Class<?> named = ofType != null ? ofType : ofId;
    if (named != null && (ofId == null || ofId == named)) {
      return named;
    }
    throw new IllegalArgumentException(
        ("the message must name one permitted subclass of %s %s, but its type %s, and its header"
                + " __TypeId__ %s. Publish it with a codec for the sealed type, or add its class")
            .formatted(
                sealed.getName(), byName.keySet(), describe(type, ofType), describe(id, ofId)));
  }

  /**
   * Each service usually has its own copy of a class, in its own package. An enclosing class must
   * match, because it is often all that tells {@code Order.Created} from {@code Refund.Created}.
   */
  private @Nullable Class<?> withTypeId(String id) {
    String name = withoutPackage(id);
    Class<?> found = byName.get(name.substring(name.lastIndexOf('$') + 1));
    return found != null && name.contains("$") && !name.equals(withoutPackage(found.getName()))
        ? null
        : found;
  }

  private static String withoutPackage(String className) {
    return className.substring(className.lastIndexOf('.') + 1);
  }

  /** Does not quote the name, which can be any text of the message. */
  private static String describe(@Nullable String name, @Nullable Class<?> named) {
    if (named != null) {
      return "names " + named.getSimpleName();
    }
    return name == null ? "is missing" : "names none of them";
  }
}
