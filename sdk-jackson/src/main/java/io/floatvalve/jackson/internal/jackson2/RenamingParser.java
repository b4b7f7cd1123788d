package io.floatvalve.jackson.internal.jackson2;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonStreamContext;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.SerializableString;
import io.floatvalve.jackson.internal.rules.ObjectNames;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Reads one JSON object, and passes its names through {@link ObjectNames}. */
final class RenamingParser extends DecimalParser {
  private final ObjectNames names;

  /** After a type ID, the object comes from two parsers. Their contexts have the same parent. */
  private final JsonStreamContext parent;

  /** The parser must be at the start of the object or, after a type ID, at a name within it. */
  RenamingParser(JsonParser parser, ObjectNames names) {
    super(parser);
    this.names = names;
    parent = delegate.getParsingContext().getParent();
  }

  @Override
  public @Nullable String currentName() throws IOException {
    JsonStreamContext at = delegate.getParsingContext();
    return nameIn(delegate.currentToken().isStructStart() ? at.getParent() : at);
  }

  private @Nullable String nameIn(JsonStreamContext object) {
    String name = object.getCurrentName();
    return name != null && object.getParent() == parent ? names.resolve(name) : name;
  }

  @Override
  public JsonToken nextToken() throws IOException {
    JsonToken next = delegate.nextToken();
    if (names.expectsBoolean()) {
      names.checkValue(next.isBoolean());
    }
    return next;
  }

  @Override
  public @Nullable String nextFieldName() throws IOException {
    return delegate.nextFieldName() == null ? null : nameIn(delegate.getParsingContext());
  }

  @Override
  public boolean nextFieldName(SerializableString expected) throws IOException {
    return expected.getValue().equals(nextFieldName());
  }
}
