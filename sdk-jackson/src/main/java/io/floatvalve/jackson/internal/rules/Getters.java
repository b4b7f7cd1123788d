package io.floatvalve.jackson.internal.rules;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Connects accessors with their fields, where Jackson would derive another name from them. */
public final class Getters {
  private Getters() {}

  /**
   * Returns "eTag" for {@code geteTag} and {@code seteTag}, which is how IDEs name them. Jackson 3
   * takes them for other methods, and would leave the field out.
   */
  public static @Nullable String fieldOfIdeAccessor(Member member) {
    String name = member.getName();
    if (!(member instanceof Method method) || !name.matches("(get|set|is)[a-z][A-Z].*")) {
      return null;
    }
    String field = name.replaceFirst("get|set|is", "");
    return !isNamed(method) // isoDate() is no accessor, because there is no field oDate
            && fieldsOf(method).anyMatch(each -> Spellings.areAlike(each.getName(), field))
        ? field
        : null;
  }

  /**
   * Returns "isGift" for the getter {@code isGift}, or "eTag" for {@code getETag}, if no setter can
   * take the value. Jackson sets a private field only if it knows its getter.
   */
  public static @Nullable String fieldWithoutSetter(Member member) {
    if (!(member instanceof Method getter)
        || getter.getParameterCount() > 0
        || getter.getDeclaringClass().isRecord()) {
      return null;
    }
    return fieldsOf(getter)
        .filter(each -> isMisnamed(getter, each) && (!hasOtherWayIn(each) || isOnlyParameter(each)))
        .map(Field::getName)
        .findFirst()
        .orElse(null);
  }

  private static Stream<Field> fieldsOf(Method accessor) {
    return Stream.of(accessor.getDeclaringClass().getDeclaredFields())
        .filter(each -> (each.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0);
  }

  private static boolean isMisnamed(Method getter, Field field) {
    String name = field.getName();
    if (getter.getReturnType() != field.getType()) {
      return false;
    } else if (field.getType() == boolean.class && name.matches("is[A-Z].*")) {
      return getter.getName().equals(name);
    }
    return name.matches(".?[A-Z].*")
        && getter.getName().replaceFirst("^(get|is)", "").equalsIgnoreCase(name)
        && !getter.getName().equals(name); // a fluent accessor is no getter
  }

  /** Jackson passes a single parameter the whole value, unless it knows a getter of that name. */
  private static boolean isOnlyParameter(Field field) {
    Constructor<?>[] all = field.getDeclaringClass().getDeclaredConstructors();
    return all.length == 1
        && all[0].getParameterCount() == 1
        && all[0].getParameters()[0].getName().equals(field.getName());
  }

  private static boolean isNamed(AnnotatedElement member) {
    return Stream.of(member.getAnnotations())
        .anyMatch(each -> each.annotationType().getSimpleName().equals("JsonProperty"));
  }

  private static boolean hasOtherWayIn(Field field) {
    Class<?> owner = field.getDeclaringClass();
    String name = field.getName();
    return Modifier.isPublic(field.getModifiers())
        || isNamed(field)
        || Stream.of(owner.getDeclaredMethods())
            .map(Method::getName)
            .anyMatch(each -> each.startsWith("set") && Spellings.areAlike(each.substring(3), name))
        || Stream.of(owner.getDeclaredConstructors())
            .flatMap(each -> Stream.of(each.getParameters()))
            .anyMatch(
                each -> !each.getName().equals(name) && Spellings.areAlike(each.getName(), name));
  }
}
