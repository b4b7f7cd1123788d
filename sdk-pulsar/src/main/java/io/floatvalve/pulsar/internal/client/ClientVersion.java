package io.floatvalve.pulsar.internal.client;

import io.floatvalve.MessagingException;
import org.apache.pulsar.client.api.PulsarClient;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports a version of Pulsar's client that cannot look up a topic without creating it. It looks
 * for that method and not at the number, because 3.0.7 has it, but 3.1.3 and 3.3.0 do not.
 */
public final class ClientVersion {
  private static final Logger LOG = LoggerFactory.getLogger(ClientVersion.class);
  private static final String TOO_OLD =
      "Pulsar's client on the class path is too old for Floatvalve to consume messages or look up"
          + " topics. Use version 4.0.11 or later of org.apache.pulsar:pulsar-client and"
          + " pulsar-client-api. With Spring Boot's parent POM or its dependency management in"
          + " Gradle, set the property pulsar.version. Otherwise, import"
          + " org.apache.pulsar:pulsar-bom before any other BOM.";

  private ClientVersion() {}

  /** Does not throw, because an application that only publishes works with such a client. */
  public static void warnIfTooOld() {
    if (isTooOld()) {
      LOG.warn(TOO_OLD);
    }
  }

  public static void throwIfTooOld() {
    if (isTooOld()) {
      throw new MessagingException(TOO_OLD, null);
    }
  }

  private static boolean isTooOld() {
    try {
      var unused =
          PulsarClient.class.getMethod("getPartitionsForTopic", String.class, boolean.class);
      return false;
    } catch (NoSuchMethodException e) {
      return true;
    }
  }
}
