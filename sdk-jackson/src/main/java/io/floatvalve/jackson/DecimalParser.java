package io.floatvalve.jackson;

import io.floatvalve.jackson.internal.rules.Decimals;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.util.JsonParserDelegate;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.std.DelegatingDeserializer;

/** Makes a number in a map or tree a {@code BigDecimal} if a double would round it. */
class DecimalParser extends JsonParserDelegate {
  /** Replaces the parser of the enclosing object, so that depth adds no calls. */
  DecimalParser(JsonParser parser) {
    super(parser instanceof DecimalParser outer ? outer.delegate : parser);
  }

  /** For the type {@code Number}, Jackson reads a double without asking the parser. */
  static ValueDeserializer<?> forNumbers(ValueDeserializer<?> standard) {
    return new DelegatingDeserializer(standard) {
      @Override
      protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> other) {
        return forNumbers(other);
      }

      @Override
      public @Nullable Object deserialize(JsonParser parser, DeserializationContext context) {
        return wouldRound(parser) ? parser.getDecimalValue() : super.deserialize(parser, context);
      }
    };
  }

  @Override
  public NumberTypeFP getNumberTypeFP() {
    return wouldRound(delegate) ? NumberTypeFP.BIG_DECIMAL : delegate.getNumberTypeFP();
  }

  private static boolean wouldRound(JsonParser at) {
    return at.hasToken(JsonToken.VALUE_NUMBER_FLOAT)
        && Decimals.wouldRound(
            at.getStringCharacters(),
            at.getStringOffset(),
            at.getStringLength(),
            at.getDoubleValue());
  }
}
