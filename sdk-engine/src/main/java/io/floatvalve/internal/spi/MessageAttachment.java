package io.floatvalve.internal.spi;

import io.floatvalve.Message;
import io.floatvalve.internal.base.AsReceived;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import org.jspecify.annotations.Nullable;

/**
 * Gives adapters access to a private field of {@link Message}. There they attach to a received
 * message what the public API cannot express, so that nothing is lost if the application publishes
 * the message again. {@link Message#toBuilder} keeps the attachment.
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

  static boolean hasReceivedRoutingKey(Message message) {
    return of(message) instanceof AsReceived it && it.routingKey();
  }

  /** Returns whether a publisher sends the message as a persistent one. */
  public static boolean isSentPersistent(Message message) {
    return message.persistent() || (of(message) instanceof AsReceived it && it.persistence());
  }
}
