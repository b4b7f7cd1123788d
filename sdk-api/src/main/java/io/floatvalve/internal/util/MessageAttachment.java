package io.floatvalve.internal.util;

import io.floatvalve.Message;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import org.jspecify.annotations.Nullable;

/**
 * Lets an adapter attach to a received message what the public API cannot express, so that the
 * message stays whole if the application publishes it again. {@link Message#toBuilder} keeps it.
 */
public final class MessageAttachment {
  private static final VarHandle OF_MESSAGE = field(Message.class);
  private static final VarHandle OF_BUILDER = field(Message.Builder.class);

  private MessageAttachment() {}

  private static VarHandle field(Class<?> owner) {
    try {
      return MethodHandles.privateLookupIn(owner, MethodHandles.lookup())
          .findVarHandle(owner, "attachment", Object.class);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError(owner + " has no attachment", e);
    }
  }

  public static void set(Message.Builder builder, Object attachment) {
    OF_BUILDER.set(builder, attachment);
  }

  public static @Nullable Object of(Message message) {
    return OF_MESSAGE.get(message);
  }
}
