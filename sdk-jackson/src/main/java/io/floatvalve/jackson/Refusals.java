package io.floatvalve.jackson;

import io.floatvalve.internal.codec.RuleViolation;
import io.floatvalve.jackson.internal.rules.ClassRules;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.jsontype.TypeSerializer;

/** These throw only for a value, because a class may be used in one direction, or with nulls. */
final class Refusals {
  private Refusals() {}

  static ValueSerializer<Object> ofWriting(String problem, boolean unlessInModule) {
    return new ValueSerializer<>() {
      @Override
      public ValueSerializer<?> createContextual(
          SerializationContext context, @Nullable BeanProperty field) {
        return field == null
                || !unlessInModule
                || !isOwn(context.findValueSerializer(field.getType()))
            ? this
            : context.findPrimaryPropertySerializer(field.getType(), field);
      }

      @Override
      public void serialize(Object value, JsonGenerator json, SerializationContext context) {
        throw new RuleViolation(problem);
      }

      @Override
      public void serializeWithType(
          Object value, JsonGenerator json, SerializationContext context, TypeSerializer types) {
        throw new RuleViolation(problem);
      }
    };
  }

  static ValueDeserializer<Object> ofReading(String problem, boolean unlessInModule) {
    return new ValueDeserializer<>() {
      @Override
      public ValueDeserializer<?> createContextual(
          DeserializationContext context, @Nullable BeanProperty field) {
        return field == null
                || !unlessInModule
                || !isOwn(context.findNonContextualValueDeserializer(field.getType()))
            ? this
            : context.findContextualValueDeserializer(field.getType(), field);
      }

      @Override
      public Object deserialize(JsonParser parser, DeserializationContext context) {
        throw new RuleViolation(problem);
      }
    };
  }

  /** The application may have moved the code of an old annotation into a module. */
  private static boolean isOwn(Object code) {
    return !ClassRules.isStandard(code)
        && !code.getClass().getPackageName().equals(Refusals.class.getPackageName());
  }

  static ValueDeserializer<?> ofObjectIdAsObject(ValueDeserializer<?> standard) {
    return new DelegatingDeserializer(standard) {
      @Override
      protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> other) {
        return ofObjectIdAsObject(other);
      }

      @Override
      public Object deserialize(JsonParser parser, DeserializationContext context) {
        if (parser.hasToken(JsonToken.START_OBJECT)) {
          throw ClassRules.objectIdAsObject();
        }
        return super.deserialize(parser, context);
      }
    };
  }
}
