package io.floatvalve.pulsar.internal.message;

import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.common.api.EncryptionContext;

/** Recognizes messages that Pulsar's client could not decrypt. */
public final class Undecryptable {
  /**
   * Whether Pulsar's client marks messages that it could not decrypt. Versions before 4.1 do not.
   */
  public static final boolean CAN_BE_RECOGNIZED = hasMark();

  private Undecryptable() {}

  private static boolean hasMark() {
    try {
      return EncryptionContext.class.getMethod("isEncrypted") != null;
    } catch (NoSuchMethodException e) {
      return false;
    }
  }

  /**
   * Returns how many messages could not be decrypted. An undecryptable batch arrives as one
   * message: the result is then the number of messages in the batch.
   *
   * @param decrypts whether the consumer has a key reader
   */
  public static int count(Message<?> message, boolean decrypts) {
    EncryptionContext context = message.getEncryptionCtx().orElse(null);
    return context != null && (CAN_BE_RECOGNIZED ? context.isEncrypted() : !decrypts)
        ? context.getBatchSize().orElse(1)
        : 0;
  }
}
