package io.floatvalve.rabbitmq;

import static io.floatvalve.internal.base.Bounds.within;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Event;
import io.floatvalve.Interceptor;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.rabbitmq.internal.address.AmqpUri;
import io.floatvalve.rabbitmq.internal.address.Endpoint;
import io.floatvalve.rabbitmq.internal.address.UriParameter;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.connection.ConnectionSettings;
import io.floatvalve.rabbitmq.internal.connection.Credentials;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** The settings of {@link RabbitMessaging}, with their defaults. */
final class MessagingBuilder implements RabbitMessaging.Builder {
  /**
   * The default {@code max_message_size} of RabbitMQ 3. RabbitMQ's client closes the connection if
   * a message is above its limit, and the broker then delivers the same message again.
   */
  private static final int MIN_INBOUND_BYTES = 128 << 20;

  /** Provides what neither the URIs nor the other methods set. */
  private final FactorySettings base;

  private String[] uris = {};
  private boolean shuffleAddresses;
  private @Nullable String username;
  private @Nullable Supplier<String> password;
  private @Nullable String virtualHost;
  private @Nullable SSLContext sslContext;
  private Consumer<ConnectionFactory> clientSettings = factory -> {};
  private String name = "floatvalve";
  @Nullable String managementUri;
  int maxMessageBytes = 16 << 20;
  MessagingSettings common = MessagingSettings.DEFAULTS;

  MessagingBuilder() {
    this(new FactorySettings(new ConnectionFactory()));
  }

  MessagingBuilder(FactorySettings base) {
    this.base = base;
  }

  @Override
  public MessagingBuilder uri(String... uris) {
    if (Objects.requireNonNull(uris, "uris").length == 0) {
      throw new IllegalArgumentException("uri needs at least one address");
    }
    this.uris = uris.clone();
    return this;
  }

  @Override
  public MessagingBuilder shuffleAddresses(boolean shuffle) {
    this.shuffleAddresses = shuffle;
    return this;
  }

  @Override
  public MessagingBuilder credentials(String username, String password) {
    Credentials fixed = new Credentials(username, password);
    return credentials(username, fixed::password);
  }

  @Override
  public MessagingBuilder credentials(String username, Supplier<String> password) {
    this.username = Objects.requireNonNull(username, "username");
    return password(password);
  }

  @Override
  public MessagingBuilder password(Supplier<String> password) {
    this.password = Objects.requireNonNull(password, "password");
    return this;
  }

  @Override
  public MessagingBuilder virtualHost(String name) {
    this.virtualHost = Objects.requireNonNull(name, "name");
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
    List<AmqpUri> addresses =
        Stream.of(uris)
            .flatMap(uri -> AmqpUri.parseList(Objects.requireNonNull(uri, "uri")))
            .toList();
    List<Endpoint> endpoints =
        addresses.isEmpty()
            ? List.of(base.endpoint())
            : addresses.stream().flatMap(each -> each.endpoints().stream()).toList();
    checkTls(endpoints);
    String virtualHost =
        Objects.requireNonNullElse(commonVirtualHost(addresses), base.virtualHost());
    Credentials user = commonUser(addresses);
    return new ConnectionSettings(
        shuffleAddresses ? shuffled(endpoints) : endpoints,
        shuffleAddresses ? OptionalLong.of(new Random().nextLong()) : OptionalLong.empty(),
        AmqpLimits.requireShortString(
            "virtualHost", Objects.requireNonNullElse(this.virtualHost, virtualHost)),
        credentialsOr(user == null ? base::credentials : () -> user),
        sslContext,
        Math.max(MIN_INBOUND_BYTES, maxMessageBytes),
        AmqpLimits.requireShortString("connectionName", name),
        baseSettings(user != null).andThen(commonParameters(addresses)).andThen(clientSettings));
  }

  private Consumer<ConnectionFactory> baseSettings(boolean uriHasUser) {
    Consumer<ConnectionFactory> settings = base::copyTuning;
    if (!uriHasUser && password == null) {
      settings = settings.andThen(base::copyProvider);
    }
    return sslContext == null ? settings.andThen(base.tls()) : settings;
  }

  /**
   * One order serves all connections of an instance, so that a failed node affects few instances.
   */
  private static List<Endpoint> shuffled(List<Endpoint> endpoints) {
    List<Endpoint> order = new ArrayList<>(endpoints);
    Collections.shuffle(order);
    return List.copyOf(order);
  }

  private Supplier<Credentials> credentialsOr(Supplier<Credentials> others) {
    String user = username;
    Supplier<String> secret = password;
    return secret == null
        ? others
        : () -> new Credentials(user == null ? others.get().username() : user, secret.get());
  }

  private void checkTls(List<Endpoint> endpoints) {
    if (endpoints.stream().map(Endpoint::tls).distinct().count() > 1) {
      throw new IllegalArgumentException(
          "addresses must all begin with amqps://, or all with amqp://. Otherwise, the password could"
              + " be sent unencrypted");
    }
    if (sslContext != null && !endpoints.get(0).tls()) {
      throw new IllegalArgumentException(
          "sslContext needs an address that begins with amqps://, addresses were " + endpoints);
    }
  }

  private static @Nullable String commonVirtualHost(List<AmqpUri> addresses) {
    String common = null;
    for (AmqpUri each : addresses) {
      String own = each.virtualHost();
      if (common != null && own != null && !common.equals(own)) {
        throw new IllegalArgumentException(
            "addresses must name the same virtual host, were '" + common + "' and '" + own + "'");
      }
      common = common == null ? own : common;
    }
    return common;
  }

  private static @Nullable Credentials commonUser(List<AmqpUri> addresses) {
    Credentials common = null;
    for (AmqpUri each : addresses) {
      String username = each.username();
      if (username != null) {
        String password = each.password();
        Credentials own =
            new Credentials(username, password == null ? Credentials.GUEST.password() : password);
        if (common != null && !common.equals(own)) {
          throw new IllegalArgumentException(
              "if several addresses contain a user and password, these must be the same");
        }
        common = own;
      }
    }
    return common;
  }

  private static Consumer<ConnectionFactory> commonParameters(List<AmqpUri> addresses) {
    Map<UriParameter, Integer> common = new EnumMap<>(UriParameter.class);
    addresses.forEach(each -> common.putAll(each.parameters()));
    for (AmqpUri each : addresses) {
      if (!common.entrySet().containsAll(each.parameters().entrySet())) {
        throw new IllegalArgumentException(
            "if several addresses contain a parameter, its value must be the same");
      }
    }
    return factory -> common.forEach((parameter, value) -> parameter.set(factory, value));
  }

  /** Lets tests shorten the times that applications cannot set. */
  MessagingBuilder timeouts(Timeouts timeouts) {
    common = common.withTimeouts(timeouts);
    return this;
  }
}
