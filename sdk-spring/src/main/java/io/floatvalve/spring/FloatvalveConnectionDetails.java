package io.floatvalve.spring;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.autoconfigure.service.connection.ConnectionDetails;
import org.springframework.boot.ssl.SslBundle;

/**
 * The address of the broker, and the credentials. A bean of this type replaces the properties
 * {@code floatvalve.*}. Spring Boot creates one for Testcontainers and Docker Compose. An
 * application can define its own, for example to read the password from a vault.
 */
public interface FloatvalveConnectionDetails extends ConnectionDetails {
  /** Returns the address of the broker, in the format of the property {@code floatvalve.uri}. */
  String uri();

  /** Returns the user for RabbitMQ, or null if the URI contains it. */
  default @Nullable String username() {
    return null;
  }

  /** Returns the password for RabbitMQ. Called for each new connection. */
  default @Nullable String password() {
    return null;
  }

  /** Returns the virtual host for RabbitMQ, or null for that of the URI. */
  default @Nullable String virtualHost() {
    return null;
  }

  /** Returns the token for Pulsar, or null. Called for each new connection. */
  default @Nullable String token() {
    return null;
  }

  /**
   * Returns the SSL bundle for a private certificate authority or a client certificate, or null.
   */
  default @Nullable SslBundle sslBundle() {
    return null;
  }

  /** Returns the address of RabbitMQ's management API or Pulsar's admin API, or null. */
  default @Nullable String adminUri() {
    return null;
  }
}
