package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import io.floatvalve.jackson.internal.rules.TimeRules;
import java.io.IOException;
import java.time.temporal.Temporal;
import org.jspecify.annotations.Nullable;

/** Reads a numeric time in seconds or in milliseconds since 1970. */
@SuppressWarnings("serial") // the mapper is never serialised
final class TimestampDeserializer extends DelegatingDeserializer {
  TimestampDeserializer(JsonDeserializer<?> standard) {
    super(standard);
  }

  @Override
  protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
    return new TimestampDeserializer(standard);
  }

  @Override
  public @Nullable Object deserialize(JsonParser parser, DeserializationContext context)
      throws IOException {
    boolean number =
        parser.hasToken(JsonToken.VALUE_STRING)
            ? TimeRules.isNumber(parser.getText())
            : parser.currentToken().isNumeric();
    Object value = _delegatee.deserialize(parser, context);
    return number && value instanceof Temporal time ? TimeRules.inLikelyUnit(time) : value;
  }
}
