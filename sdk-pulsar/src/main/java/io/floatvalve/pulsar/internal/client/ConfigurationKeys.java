package io.floatvalve.pulsar.internal.client;

import static java.util.Map.entry;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Relates the keys of {@code loadConf} to the methods of Pulsar's builders. */
final class ConfigurationKeys {
  /** The settings that Floatvalve reads or reserves, if their method has another name. */
  private static final Map<String, String> METHODS =
      Map.ofEntries(
          entry("statsIntervalSeconds", "statsInterval"),
          entry("memoryLimitBytes", "memoryLimit"),
          entry("connectionTimeoutMs", "connectionTimeout"),
          entry("tlsAllowInsecureConnection", "allowTlsInsecureConnection"),
          entry("tlsHostnameVerificationEnable", "enableTlsHostnameVerification"),
          entry("topicName", "topic"),
          entry("sendTimeoutMs", "sendTimeout"),
          entry("customMessageRouter", "messageRouter"),
          entry("batchingMaxPublishDelayMicros", "batchingMaxPublishDelay"),
          entry("batchingEnabled", "enableBatching"),
          entry("chunkingEnabled", "enableChunking"),
          entry("topicNames", "topics"),
          entry("topicConfigurations", "topicConfiguration"),
          entry("acknowledgementsGroupTimeMicros", "acknowledgmentGroupTime"),
          entry("negativeAckRedeliveryDelayMicros", "negativeAckRedeliveryDelay"),
          entry("ackTimeoutMillis", "ackTimeout"),
          entry("tickDurationMillis", "ackTimeoutTickTime"),
          entry("retryEnable", "enableRetry"),
          entry("autoUpdatePartitionsIntervalSeconds", "autoUpdatePartitionsInterval"),
          entry("batchIndexAckEnabled", "enableBatchIndexAcknowledgment"),
          entry("ackReceiptEnabled", "isAckReceiptEnabled"),
          entry("payloadProcessor", "messagePayloadProcessor"));

  private static final Map<String, TimeUnit> UNITS =
      Map.of(
          "connectionTimeout",
          TimeUnit.MILLISECONDS,
          "batchingMaxPublishDelay",
          TimeUnit.MICROSECONDS,
          "acknowledgmentGroupTime",
          TimeUnit.MICROSECONDS,
          "autoUpdatePartitionsInterval",
          TimeUnit.SECONDS);

  private static final Set<String> NOT_COPIED =
      Set.of(
          "authentication",
          "clock",
          "openTelemetry",
          "tlsKeyStorePassword",
          "tlsTrustStorePassword",
          "socks5ProxyPassword",
          "messageRouter",
          "batcherBuilder",
          "cryptoKeyReader",
          "defaultCryptoKeyReader",
          "messageCrypto",
          "addEncryptionKey",
          "consumerEventListener",
          "keySharedPolicy");

  private ConfigurationKeys() {}

  static String method(String key) {
    return METHODS.getOrDefault(key, key);
  }

  /** Returns the unit in which {@code loadConf} takes a time that Floatvalve reads, or null. */
  static @Nullable TimeUnit unit(String method) {
    return UNITS.get(method);
  }

  /**
   * Returns whether {@code loadConf} forgets what this method has set. It copies the configuration
   * through JSON, without objects and secrets.
   */
  static boolean isNotCopied(String method) {
    return NOT_COPIED.contains(method);
  }
}
