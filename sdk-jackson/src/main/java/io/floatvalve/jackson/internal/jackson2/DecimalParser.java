package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import io.floatvalve.jackson.internal.rules.Decimals;
import java.io.IOException;

/** Makes a number in a map or tree a {@code BigDecimal} if a double would round it. */
class DecimalParser extends JsonParserDelegate {
  /** Replaces the parser of the enclosing object, so that depth adds no calls. */
  DecimalParser(JsonParser parser) {
    super(parser instanceof DecimalParser outer ? outer.delegate : parser);
  }

  @Override
  public NumberTypeFP getNumberTypeFP() throws IOException {
    return needsDecimal() ? NumberTypeFP.BIG_DECIMAL : delegate.getNumberTypeFP();
  }

  /** Before version 2.17, Jackson asks this for a tree. */
  @Override
  public NumberType getNumberType() throws IOException {
    return needsDecimal() ? NumberType.BIG_DECIMAL : delegate.getNumberType();
  }

  /** Before version 2.17, Jackson asks this for a map. */
  @Override
  public Number getNumberValue() throws IOException {
    return needsDecimal() ? delegate.getDecimalValue() : delegate.getNumberValue();
  }

  private boolean needsDecimal() throws IOException {
    return hasToken(JsonToken.VALUE_NUMBER_FLOAT)
        && Decimals.wouldRound(
            getTextCharacters(), getTextOffset(), getTextLength(), getDoubleValue());
  }
}
