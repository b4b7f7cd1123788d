package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import io.floatvalve.internal.codec.RuleViolation;
import io.floatvalve.jackson.internal.rules.ClassRules;
import java.io.IOException;

/** These throw only for a value, because a class may be used in one direction, or with nulls. */
@SuppressWarnings("serial") // the mapper is never serialised
final class Refusals {
  private Refusals() {}

  static JsonSerializer<Object> ofWriting(String problem) {
    return new JsonSerializer<>() {
      @Override
      public void serialize(Object value, JsonGenerator json, SerializerProvider context) {
        throw new RuleViolation(problem);
      }

      @Override
      public void serializeWithType(
          Object value, JsonGenerator json, SerializerProvider context, TypeSerializer types) {
        throw new RuleViolation(problem);
      }
    };
  }

  static JsonDeserializer<Object> ofReading(String problem) {
    return new JsonDeserializer<>() {
      @Override
      public Object deserialize(JsonParser parser, DeserializationContext context) {
        throw new RuleViolation(problem);
      }
    };
  }

  static JsonDeserializer<?> ofObjectIdAsObject(JsonDeserializer<?> standard) {
    return new DelegatingDeserializer(standard) {
      @Override
      protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> other) {
        return ofObjectIdAsObject(other);
      }

      @Override
      public Object deserialize(JsonParser parser, DeserializationContext context)
          throws IOException {
        if (parser.hasToken(JsonToken.START_OBJECT)) {
          throw ClassRules.objectIdAsObject();
        }
        return super.deserialize(parser, context);
      }
    };
  }
}
