package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.util.TokenBuffer;
import io.floatvalve.jackson.internal.rules.Outline;
import java.io.IOException;
import java.util.Iterator;

/** Prepares a payload for reading it with its {@link Outline}. */
final class Outlines {
  private Outlines() {}

  static Outline of(byte[] json, ObjectReader reader) throws IOException {
    Outline outline = new Outline();
    try (JsonParser parser = reader.createParser(json)) {
      for (JsonToken token; (token = parser.nextToken()) != null; ) {
        if (token == JsonToken.FIELD_NAME) {
          String name = parser.currentName();
          token = parser.nextToken();
          outline.addName(name, token.isBoolean());
        }
        if (token == JsonToken.START_OBJECT) {
          outline.startObject();
        } else if (token == JsonToken.END_OBJECT) {
          outline.endObject();
        }
      }
    }
    return outline;
  }

  /** Returns the tokens of the payload, with the outline's instances of the names. */
  static JsonParser copy(byte[] json, ObjectReader reader, Outline outline) throws IOException {
    Iterator<String> names = outline.names();
    try (JsonParser parser = reader.createParser(json)) {
      TokenBuffer copy = new TokenBuffer(parser);
      while (parser.nextToken() != null) {
        if (parser.hasToken(JsonToken.FIELD_NAME)) {
          copy.writeFieldName(names.next());
        } else {
          copy.copyCurrentEvent(parser);
        }
      }
      return copy.asParser();
    }
  }
}
