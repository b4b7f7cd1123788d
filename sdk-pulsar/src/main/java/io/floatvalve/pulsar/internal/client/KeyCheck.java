package io.floatvalve.pulsar.internal.client;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.MessageCrypto;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.PulsarClientException.CryptoException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tries the public keys of a producer before it is created. If one is missing or malformed,
 * Pulsar's client reports a failure, but still connects the producer, and nobody can close it. Each
 * further attempt would leave another one, until the topic's limit locks other services out.
 *
 * <p>This needs reflection, because the builder has no getters, and because only the client's own
 * encryption knows which keys it accepts.
 */
public final class KeyCheck {
  private static final Logger LOG = LoggerFactory.getLogger(KeyCheck.class);

  private KeyCheck() {}

  /** Like {@code createAsync}, but a bad key fails before the broker is asked. */
  public static <T> CompletableFuture<Producer<T>> createProducer(ProducerBuilder<T> builder) {
    try {
      tryKeys(get(builder, "getConf"));
    } catch (CryptoException e) {
      return CompletableFuture.failedFuture(e);
    } catch (ReflectiveOperationException | LinkageError | RuntimeException e) {
      // The client leaks no producer if the key reader throws, but fails the messages.
      LOG.debug("cannot try the public keys of a producer: {}", e.getClass().getName());
    }
    return builder.createAsync();
  }

  @SuppressWarnings("unchecked") // the names of the keys are strings
  private static void tryKeys(@Nullable Object settings)
      throws ReflectiveOperationException, CryptoException {
    if (settings != null
        && get(settings, "getCryptoKeyReader") instanceof CryptoKeyReader reader
        && get(settings, "getEncryptionKeys") instanceof Set<?> names
        && !names.isEmpty()) {
      encryption(settings).addPublicKeyCipher((Set<String>) names, reader);
    }
  }

  private static MessageCrypto<?, ?> encryption(Object settings)
      throws ReflectiveOperationException {
    if (get(settings, "getMessageCrypto") instanceof MessageCrypto<?, ?> custom) {
      return custom;
    }
    String name = ClientVersion.implementationPackage() + ".crypto.MessageCryptoBc";
    return Class.forName(name, true, settings.getClass().getClassLoader())
        .asSubclass(MessageCrypto.class)
        .getConstructor(String.class, boolean.class)
        .newInstance("[" + get(settings, "getTopicName") + "] ", true);
  }

  private static @Nullable Object get(Object owner, String getter)
      throws ReflectiveOperationException {
    return owner.getClass().getMethod(getter).invoke(owner);
  }
}
