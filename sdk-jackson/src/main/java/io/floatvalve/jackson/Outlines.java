package io.floatvalve.jackson;

import io.floatvalve.jackson.internal.rules.Outline;
import java.util.Iterator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.util.TokenBuffer;

/** Prepares a payload for reading it with its {@link Outline}. */
final class Outlines {
  private Outlines() {}

  static Outline of(byte[] json, ObjectReader reader) {
    Outline outline = new Outline();
    try (JsonParser parser = reader.createParser(json)) {
      for (JsonToken token; (token = parser.nextToken()) != null; ) {
        if (token == JsonToken.PROPERTY_NAME) {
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
  static JsonParser copy(byte[] json, ObjectReader reader, Outline outline) {
    Iterator<String> names = outline.names();
    try (JsonParser parser = reader.createParser(json)) {
      TokenBuffer copy = TokenBuffer.forBuffering(parser, parser.objectReadContext());
      while (parser.nextToken() != null) {
        if (parser.hasToken(JsonToken.PROPERTY_NAME)) {
          copy.writeName(names.next());
        } else {
          copy.copyCurrentEvent(parser);
        }
      }
      return copy.asParser(parser.objectReadContext());
    }
  }
}
