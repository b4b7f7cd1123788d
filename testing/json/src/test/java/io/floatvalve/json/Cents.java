package io.floatvalve.json;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import java.io.IOException;
import java.math.BigDecimal;

/** An application's own format for Jackson 2, in which 19.90 is 1990. */
public final class Cents {
  private Cents() {}

  public static final class Writer extends JsonSerializer<BigDecimal> {
    @Override
    public void serialize(BigDecimal value, JsonGenerator json, SerializerProvider unused)
        throws IOException {
      json.writeNumber(value.movePointRight(2).longValueExact());
    }
  }

  public static final class Reader extends JsonDeserializer<BigDecimal> {
    @Override
    public BigDecimal deserialize(JsonParser json, DeserializationContext unused)
        throws IOException {
      return BigDecimal.valueOf(json.getLongValue(), 2);
    }
  }
}
