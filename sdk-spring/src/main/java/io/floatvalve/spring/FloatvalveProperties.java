package io.floatvalve.spring;

import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties {@code floatvalve.*}, which configure the connection to the broker.
 *
 * @param uri {@code amqp://}, {@code amqps://}, {@code pulsar://} or {@code pulsar+ssl://}. The
 *     scheme determines whether the broker is RabbitMQ or Pulsar. Separate several nodes by commas
 * @param username the user for RabbitMQ, if the URI does not contain it
 * @param password the password of this user, or of the user in the URI
 * @param token the token for Pulsar
 * @param sslBundle the name of an SSL bundle of Spring Boot, for a private certificate authority or
 *     a client certificate
 * @param adminUri RabbitMQ's management API or Pulsar's admin API, so that health and {@code
 *     explain} can use the statistics of the broker
 * @param closeTimeout how long a shutdown waits in total for running handlers and unconfirmed
 *     messages
 */
@ConfigurationProperties("floatvalve")
public record FloatvalveProperties(
    @Nullable String uri,
    @Nullable String username,
    @Nullable String password,
    @Nullable String token,
    @Nullable String sslBundle,
    @Nullable String adminUri,
    @DefaultValue("25s") Duration closeTimeout) {

  /** Returns only the properties that cannot contain a secret. */
  @Override
  public String toString() {
    return "FloatvalveProperties[sslBundle=" + sslBundle + ", closeTimeout=" + closeTimeout + "]";
  }
}
