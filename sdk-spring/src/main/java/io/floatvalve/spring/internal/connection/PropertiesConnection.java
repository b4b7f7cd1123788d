package io.floatvalve.spring.internal.connection;

import io.floatvalve.MessagingException;
import io.floatvalve.spring.FloatvalveConnectionDetails;
import io.floatvalve.spring.internal.properties.FloatvalveProperties;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;

/** Reads the address and the credentials from the properties {@code floatvalve.*}. */
public record PropertiesConnection(
    FloatvalveProperties properties, ObjectProvider<SslBundles> bundles)
    implements FloatvalveConnectionDetails {
  @Override
  public String uri() {
    String uri = properties.uri();
    if (uri == null) {
      throw new MessagingException(
          "The property floatvalve.uri is not set. Set it to the address of the broker, such as"
              + " amqp://localhost or pulsar://localhost:6650.",
          null);
    }
    return uri.strip();
  }

  @Override
  public @Nullable String username() {
    return properties.username();
  }

  @Override
  public @Nullable String password() {
    return properties.password();
  }

  @Override
  public @Nullable String token() {
    return properties.token();
  }

  @Override
  public @Nullable String virtualHost() {
    return properties.virtualHost();
  }

  @Override
  public @Nullable SslBundle sslBundle() {
    String name = properties.sslBundle();
    return name == null ? null : bundles.getObject().getBundle(name);
  }

  @Override
  public @Nullable String adminUri() {
    return properties.adminUri();
  }
}
