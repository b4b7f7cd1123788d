package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.deser.CreatorProperty;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import io.floatvalve.jackson.internal.rules.NumberRules;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Throws for a fraction in an integer, and for a missing primitive of a constructor, unless the
 * class itself leaves it out.
 */
@SuppressWarnings("serial") // the mapper is never serialised
final class NumberDeserializer extends DelegatingDeserializer {
  private final boolean integer;
  private final boolean required;

  private NumberDeserializer(JsonDeserializer<?> standard, boolean integer, boolean required) {
    super(standard);
    this.integer = integer;
    this.required = required;
  }

  static JsonDeserializer<?> wrapIfNeeded(Class<?> type, JsonDeserializer<?> standard) {
    boolean integer = NumberRules.INTEGERS.contains(type);
    return integer || type.isPrimitive()
        ? new NumberDeserializer(standard, integer, type.isPrimitive())
        : standard;
  }

  @Override
  protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
    return new NumberDeserializer(standard, integer, required);
  }

  @Override
  public JsonDeserializer<?> createContextual(
      DeserializationContext context, @Nullable BeanProperty property) throws JsonMappingException {
    JsonDeserializer<?> contextual = super.createContextual(context, property);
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
  public @Nullable Object getAbsentValue(DeserializationContext context)
      throws JsonMappingException {
    if (required && context.isEnabled(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)) {
      // Here, Jackson adds the name of the field only to an exception of its own.
      throw JsonMappingException.from(context, "missing", NumberRules.missingPrimitive());
    }
    return handledType().isPrimitive() ? getEmptyValue(context) : super.getAbsentValue(context);
  }

  @Override
  public @Nullable Object deserialize(JsonParser parser, DeserializationContext context)
      throws IOException {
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
      public JsonToken nextToken() throws IOException {
        JsonToken next = parser.nextToken();
        requireInteger(parser);
        return next;
      }
    };
  }

  private static void requireInteger(JsonParser parser) throws IOException {
    if (parser.hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
      // The parser then converts this exact value, instead of a double.
      NumberRules.requireInteger(parser.getDecimalValue());
    }
  }
}
