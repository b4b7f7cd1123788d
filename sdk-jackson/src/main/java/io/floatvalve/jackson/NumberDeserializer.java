package io.floatvalve.jackson;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.floatvalve.jackson.internal.rules.NumberRules;
import java.util.OptionalInt;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.util.JsonParserDelegate;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DatabindException;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.CreatorProperty;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.ext.jdk8.OptionalIntDeserializer;
import tools.jackson.databind.ext.jdk8.OptionalLongDeserializer;
import tools.jackson.databind.module.SimpleModule;

/**
 * Throws for a fraction in an integer, and for a missing primitive of a constructor, unless the
 * class itself leaves it out.
 */
final class NumberDeserializer extends DelegatingDeserializer {
  private final boolean integer;
  private final boolean required;

  private NumberDeserializer(ValueDeserializer<?> standard, boolean integer, boolean required) {
    super(standard);
    this.integer = integer;
    this.required = required;
  }

  @SuppressWarnings("unchecked") // it returns what the standard one returns
  static <T> ValueDeserializer<T> wrapIfNeeded(Class<?> type, ValueDeserializer<T> standard) {
    boolean integer = NumberRules.INTEGERS.contains(type);
    return integer || type.isPrimitive()
        ? (ValueDeserializer<T>) new NumberDeserializer(standard, integer, type.isPrimitive())
        : standard;
  }

  /** Jackson passes its deserializers of these types to no modifier. */
  static SimpleModule addOptionals(SimpleModule module) {
    return module
        .addDeserializer(
            OptionalInt.class, wrapIfNeeded(OptionalInt.class, new OptionalIntDeserializer()))
        .addDeserializer(
            OptionalLong.class, wrapIfNeeded(OptionalLong.class, new OptionalLongDeserializer()));
  }

  @Override
  protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
    return new NumberDeserializer(standard, integer, required);
  }

  @Override
  public ValueDeserializer<?> createContextual(
      DeserializationContext context, @Nullable BeanProperty property) {
    ValueDeserializer<?> contextual = super.createContextual(context, property);
    return required && property instanceof CreatorProperty field && isLeftOut(field, context)
        ? new NumberDeserializer(contextual.getDelegatee(), integer, false)
        : contextual;
  }

  private static boolean isLeftOut(CreatorProperty field, DeserializationContext context) {
    Class<?> owner = field.getMember().getDeclaringClass();
    JsonInclude.Value inclusion =
        JsonInclude.Value.mergeAll(
            context.getConfig().getDefaultPropertyInclusion(owner),
            JsonInclude.Value.from(field.getContextAnnotation(JsonInclude.class)),
            JsonInclude.Value.from(field.getAnnotation(JsonInclude.class)));
    return field.isIgnorable() || inclusion.getValueInclusion() == JsonInclude.Include.NON_DEFAULT;
  }

  @Override
  public @Nullable Object getAbsentValue(DeserializationContext context) {
    if (required && context.isEnabled(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)) {
      // Here, Jackson adds the name of the field only to an exception of its own.
      throw DatabindException.from(context, "missing", NumberRules.missingPrimitive());
    }
    return handledType().isPrimitive() ? getEmptyValue(context) : super.getAbsentValue(context);
  }

  @Override
  public @Nullable Object deserialize(JsonParser parser, DeserializationContext context) {
    boolean whole = parser.hasToken(JsonToken.VALUE_NUMBER_INT);
    if (whole && _valueClass == int.class) { // the most common case saves a call
      return parser.getIntValue();
    } else if (whole || !integer) {
      return _delegatee.deserialize(parser, context);
    }
    requireInteger(parser);
    return _delegatee.deserialize(
        parser.hasToken(JsonToken.START_ARRAY) ? checkingElements(parser) : parser, context);
  }

  private static JsonParser checkingElements(JsonParser parser) {
    return new JsonParserDelegate(parser) {
      @Override
      public JsonToken nextToken() {
        JsonToken next = parser.nextToken();
        requireInteger(parser);
        return next;
      }
    };
  }

  private static void requireInteger(JsonParser parser) {
    if (parser.hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
      // The parser then converts this exact value, instead of a double.
      NumberRules.requireInteger(parser.getDecimalValue());
    }
  }
}
