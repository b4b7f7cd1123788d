package io.floatvalve.internal.publish;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.event.Printable;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Turns a value into its message. The codec sets the properties first, then {@code keyedBy} and
 * {@code identifiedBy}, and the call last, so that it has the final say.
 *
 * @param publisher names the publisher in exceptions
 */
public record ValueEncoder<T>(
    String publisher,
    Codec<T> codec,
    @Nullable Function<? super T, @Nullable String> keyOf,
    @Nullable Function<? super T, @Nullable String> idOf) {

  public Message encode(T value) {
    return keyOf == null && idOf == null ? byCodec(value) : builder(value).build();
  }

  public Message encode(T value, Consumer<Message.Builder> properties) {
    Objects.requireNonNull(properties, "properties");
    Message.Builder builder = builder(value);
    properties.accept(builder);
    return builder.build();
  }

  /** Returns whether encoding runs no code of the application, and cannot fail. */
  boolean onlyCopiesBytes() {
    return keyOf == null && idOf == null && codec.equals(Codec.bytes());
  }

  private Message.Builder builder(T value) {
    Message.Builder builder = byCodec(value).toBuilder();
    String key = keyOf == null ? null : apply("keyedBy", keyOf, value);
    String id = idOf == null ? null : apply("identifiedBy", idOf, value);
    if (key != null) {
      builder.key(key);
    }
    return id == null ? builder : builder.messageId(id);
  }

  private @Nullable String apply(
      String setting, Function<? super T, @Nullable String> function, T value) {
    try {
      return function.apply(value);
    } catch (RuntimeException e) {
      throw new MessagingException(
          "%s: the function of %s has thrown %s"
              .formatted(publisher, setting, e.getClass().getName()),
          e);
    }
  }

  private Message byCodec(T value) {
    Objects.requireNonNull(value, "value");
    try {
      return Objects.requireNonNull(codec.encode(value), "the codec returned null");
    } catch (Exception e) {
      throw new MessagingException(
          publisher + ": the codec cannot encode a value: " + Printable.describe(e), e);
    }
  }
}
