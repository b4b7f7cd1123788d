package io.floatvalve.jackson;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Map;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.util.TokenBuffer;

/**
 * Reads a value class of Kotlin as it is written without Kotlin's module. In a list, that is {@code
 * {"value":7}}, where the module expects {@code 7}.
 */
final class KotlinValueClass extends DelegatingDeserializer {
  private final Field field;

  private KotlinValueClass(ValueDeserializer<?> standard, Field field) {
    super(standard);
    this.field = field;
  }

  static ValueDeserializer<?> wrapIfNeeded(ValueDeserializer<?> standard, Class<?> type) {
    if (Arrays.stream(type.getMethods()).anyMatch(each -> each.getName().equals("box-impl"))) {
      for (Field each : type.getDeclaredFields()) {
        if (!Modifier.isStatic(each.getModifiers()) && !mayBeAnObject(each.getType())) {
          return new KotlinValueClass(standard, each);
        }
      }
    }
    return standard;
  }

  /** Such an object may have a field of the same name, so the two forms would look alike. */
  private static boolean mayBeAnObject(Class<?> type) {
    return type == Object.class
        || Map.class.isAssignableFrom(type)
        || (type.getClassLoader() != null && !type.isEnum());
  }

  @Override
  protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
    return new KotlinValueClass(standard, field);
  }

  @Override
  public Object deserialize(JsonParser parser, DeserializationContext context) {
    if (!parser.isExpectedStartObjectToken()) {
      return super.deserialize(parser, context);
    }
    TokenBuffer object = context.bufferAsCopyOfValue(parser);
    JsonParser fields = object.asParserOnFirstToken(context);
    for (String name; (name = fields.nextName()) != null; fields.skipChildren()) {
      fields.nextToken();
      if (name.equals(field.getName())) {
        return super.deserialize(fields, context);
      }
    }
    return super.deserialize(object.asParserOnFirstToken(context), context);
  }
}
