package io.floatvalve.spring.internal.properties;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.convert.DurationUnit;

/**
 * The properties {@code floatvalve.*}, except those of consumers, publishers and the latency log.
 *
 * <p>Spring evaluates conditions before this bean exists, and compares only text. So a switch that
 * a condition reads is a {@code String} here: as a {@code Boolean}, {@code yes} would be true here
 * and false there.
 *
 * @param uri {@code amqp://}, {@code amqps://}, {@code pulsar://} or {@code pulsar+ssl://}. The
 *     scheme determines whether the broker is RabbitMQ or Pulsar. Separate several nodes by commas
 * @param username the user for RabbitMQ, if the URI does not contain it
 * @param password the password of this user, or of the user in the URI
 * @param token the token for Pulsar
 * @param virtualHost the virtual host for RabbitMQ, which replaces that of the URI
 * @param shuffleAddresses whether each instance tries the nodes of RabbitMQ in a random order
 * @param sslBundle the name of an SSL bundle of Spring Boot, for a private certificate authority or
 *     a client certificate
 * @param adminUri RabbitMQ's management API or Pulsar's admin API, so that health and {@code
 *     explain} can use the statistics of the broker
 * @param closeTimeout how long a shutdown waits in total for running handlers and unconfirmed
 *     messages
 * @param rabbitListeners {@code true} or {@code false}: whether {@code @RabbitListener} methods run
 *     on Floatvalve's consumers. If it is empty, the class of their container factory decides
 * @param failOnUnusedProperties whether the start fails if no consumer or publisher has used one of
 *     their properties. By default it does, unless {@code rabbitListeners} is false
 * @param jdbc the properties {@code floatvalve.jdbc.*}
 * @param metrics the properties {@code floatvalve.metrics.*}
 */
@ConfigurationProperties("floatvalve")
public record FloatvalveProperties(
    @Nullable String uri,
    @Nullable String username,
    @Nullable String password,
    @Nullable String token,
    @Nullable String virtualHost,
    @Nullable Boolean shuffleAddresses,
    @Nullable String sslBundle,
    @Nullable String adminUri,
    @DefaultValue("25s") Duration closeTimeout,
    @DefaultValue("") String rabbitListeners,
    @Nullable Boolean failOnUnusedProperties,
    @DefaultValue Jdbc jdbc,
    @DefaultValue Metrics metrics) {

  public static final String RABBIT_LISTENERS = "floatvalve.rabbit-listeners";

  /**
   * The properties {@code floatvalve.jdbc.*}.
   *
   * @param enabled {@code false} leaves out the starter's {@code Outbox} bean. Only a condition
   *     reads it
   * @param initializeSchema in which databases that bean creates missing tables
   * @param inboxRetention how long the inbox of each {@code Outbox} bean remembers a message
   */
  public record Jdbc(
      @DefaultValue("true") String enabled,
      @DefaultValue("embedded") InitializeSchema initializeSchema,
      @DurationUnit(ChronoUnit.DAYS) @Nullable Duration inboxRetention) {}

  /** The same choices as in Spring Boot's {@code spring.sql.init.mode}. */
  public enum InitializeSchema {
    /** Only in a database in memory. */
    EMBEDDED,
    ALWAYS,
    NEVER
  }

  /**
   * The properties {@code floatvalve.metrics.*}.
   *
   * @param latencyBuckets {@code false} leaves out the latency buckets. Only a condition reads it
   */
  public record Metrics(@DefaultValue("true") String latencyBuckets) {}

  /** Returns only the properties that cannot contain a secret. */
  @Override
  public String toString() {
    return "FloatvalveProperties[sslBundle=" + sslBundle + ", closeTimeout=" + closeTimeout + "]";
  }
}
