package io.floatvalve.rabbitmq;

import static io.floatvalve.internal.util.Bounds.within;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Event;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.spi.Timeouts;
import java.time.Duration;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** The settings of {@link RabbitMessaging}, with their defaults. */
final class MessagingBuilder implements RabbitMessaging.Builder {
  private String[] uris = {"amqp://localhost"};
  private @Nullable Supplier<Credentials> credentials;
  private @Nullable SSLContext sslContext;
  private Consumer<ConnectionFactory> clientSettings = factory -> {};
  private String name = "floatvalve";
  @Nullable String managementUri;
  int maxMessageBytes = 16 << 20;
  MessagingSettings common = MessagingSettings.DEFAULTS;

  @Override
  public MessagingBuilder uri(String... uris) {
    if (Objects.requireNonNull(uris, "uris").length == 0) {
      throw new IllegalArgumentException("uri needs at least one address");
    }
    this.uris = uris.clone();
    return this;
  }

  @Override
  public MessagingBuilder credentials(String username, String password) {
    Credentials fixed = new Credentials(username, password);
    this.credentials = () -> fixed;
    return this;
  }

  @Override
  public MessagingBuilder credentials(String username, Supplier<String> password) {
    Objects.requireNonNull(username, "username");
    Objects.requireNonNull(password, "password");
    this.credentials = () -> new Credentials(username, password.get());
    return this;
  }

  @Override
  public MessagingBuilder sslContext(SSLContext context) {
    this.sslContext = Objects.requireNonNull(context, "context");
    return this;
  }

  @Override
  public MessagingBuilder connectionFactory(Consumer<ConnectionFactory> settings) {
    this.clientSettings = clientSettings.andThen(Objects.requireNonNull(settings, "settings"));
    return this;
  }

  @Override
  public MessagingBuilder managementUri(String uri) {
    this.managementUri = Objects.requireNonNull(uri, "uri");
    return this;
  }

  @Override
  public MessagingBuilder maxMessageBytes(int bytes) {
    this.maxMessageBytes = within("maxMessageBytes", bytes, 1, 1 << 30);
    return this;
  }

  @Override
  public MessagingBuilder name(String connectionName) {
    this.name = Objects.requireNonNull(connectionName, "connectionName");
    return this;
  }

  @Override
  public MessagingBuilder closeTimeout(Duration timeout) {
    common = common.withCloseTimeout(timeout);
    return this;
  }

  @Override
  public MessagingBuilder interceptor(Interceptor interceptor) {
    common = common.plusInterceptor(interceptor);
    return this;
  }

  @Override
  public MessagingBuilder onEvent(Consumer<Event> listener) {
    common = common.plusListener(listener);
    return this;
  }

  @Override
  public RabbitMessaging build() {
    return new DefaultRabbitMessaging(this, connectionSettings());
  }

  ConnectionSettings connectionSettings() {
    String[] others = new String[uris.length - 1];
    System.arraycopy(uris, 1, others, 0, others.length);
    ConnectionSettings settings =
        ConnectionSettings.at(uris[0], others)
            .withConnectionName(name)
            .withClientSettings(clientSettings)
            .withMaxInboundBytes(Math.max(128 << 20, maxMessageBytes));
    if (credentials != null) {
      settings = settings.withCredentialsFrom(credentials);
    }
    return sslContext == null ? settings : settings.withSslContext(sslContext);
  }

  /** Lets tests shorten the times that applications cannot set. */
  MessagingBuilder timeouts(Timeouts timeouts) {
    common = common.withTimeouts(timeouts);
    return this;
  }
}
