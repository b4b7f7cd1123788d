package io.floatvalve.jackson;

import io.floatvalve.internal.json.Decimals;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.util.JsonParserDelegate;

/** Makes a number in a map or tree a {@code BigDecimal} if a double would round it. */
class DecimalParser extends JsonParserDelegate {
  /** Replaces the parser of the enclosing object, so that depth adds no calls. */
  DecimalParser(JsonParser parser) {
    super(parser instanceof DecimalParser outer ? outer.delegate : parser);
  }

  @Override
  public NumberTypeFP getNumberTypeFP() {
    return hasToken(JsonToken.VALUE_NUMBER_FLOAT)
            && Decimals.wouldRound(
                getStringCharacters(), getStringOffset(), getStringLength(), getDoubleValue())
        ? NumberTypeFP.BIG_DECIMAL
        : delegate.getNumberTypeFP();
  }
}
