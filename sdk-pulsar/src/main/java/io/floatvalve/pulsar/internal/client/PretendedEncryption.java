package io.floatvalve.pulsar.internal.client;

import java.nio.ByteBuffer;
import java.util.Set;
import java.util.function.Supplier;
import org.apache.pulsar.client.api.CryptoKeyReader;
import org.apache.pulsar.client.api.MessageCrypto;
import org.apache.pulsar.client.api.ProducerBuilder;

/**
 * Lets a producer that only creates a topic open in a namespace that requires encryption. It needs
 * no key, and cannot send a message. Without it, Pulsar's client would take the broker's rejection
 * for a passing one, and report it only after 30 seconds.
 */
public final class PretendedEncryption implements MessageCrypto<Object, Object> {
  private PretendedEncryption() {}

  public static <T> ProducerBuilder<T> applyTo(ProducerBuilder<T> builder) {
    return builder
        .messageCrypto(new PretendedEncryption())
        .defaultCryptoKeyReader("unused")
        .addEncryptionKey("unused");
  }

  @Override
  public void addPublicKeyCipher(Set<String> names, CryptoKeyReader reader) {}

  @Override
  public boolean removeKeyCipher(String name) {
    return false;
  }

  @Override
  public int getMaxOutputSize(int inputSize) {
    return inputSize;
  }

  @Override
  public void encrypt(
      Set<String> names,
      CryptoKeyReader reader,
      Supplier<Object> metadata,
      ByteBuffer payload,
      ByteBuffer result) {
    throw new UnsupportedOperationException("this producer must not send messages");
  }

  @Override
  public boolean decrypt(
      Supplier<Object> metadata, ByteBuffer payload, ByteBuffer result, CryptoKeyReader reader) {
    return false;
  }
}
