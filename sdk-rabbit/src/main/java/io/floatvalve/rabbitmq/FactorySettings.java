package io.floatvalve.rabbitmq;

import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.impl.ConnectionParams;
import com.rabbitmq.client.impl.CredentialsProvider;
import io.floatvalve.rabbitmq.internal.address.Endpoint;
import io.floatvalve.rabbitmq.internal.connection.Credentials;
import java.util.HashMap;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/** The settings that an application's {@link ConnectionFactory} had when it was passed. */
final class FactorySettings {
  private final ConnectionFactory copy;
  private final ConnectionParams given;
  private final ConnectionParams defaults = new ConnectionFactory().params(null);

  FactorySettings(ConnectionFactory factory) {
    copy = factory.clone();
    copy.setClientProperties(new HashMap<>(factory.getClientProperties()));
    given = copy.params(null);
  }

  Endpoint endpoint() {
    String host = copy.getHost();
    if (host == null || host.isBlank()) {
      throw new IllegalArgumentException("the ConnectionFactory has no host");
    }
    return new Endpoint(host.replaceAll("^\\[|]$", ""), copy.getPort(), copy.isSSL());
  }

  String virtualHost() {
    return copy.getVirtualHost();
  }

  /** Asks the provider, which may call a server. */
  Credentials credentials() {
    return new Credentials(
        Objects.toString(copy.getUsername(), ""), Objects.toString(copy.getPassword(), ""));
  }

  /** The client needs the provider itself to renew the token of an open connection. */
  void copyProvider(ConnectionFactory target) {
    CredentialsProvider provider = given.getCredentialsProvider();
    if (provider.getClass() != defaults.getCredentialsProvider().getClass()) {
      target.setCredentialsProvider(provider);
    }
  }

  /** Returns the function that copies TLS. Throws if the factory does not reveal its context. */
  Consumer<ConnectionFactory> tls() {
    if (copy.getSocketFactory() instanceof SSLSocketFactory sockets) {
      return target -> target.setSocketFactory(sockets);
    }
    if (copy.isSSL()) {
      throw new IllegalArgumentException(
          "the TLS context of the ConnectionFactory cannot be read, because it was set with"
              + " setSslContextFactory or netty: pass it to sslContext(...) too");
    }
    return target -> {};
  }

  /** Where the application has kept the client's default, that of Floatvalve applies. */
  void copyTuning(ConnectionFactory target) {
    if (copy.getConnectionTimeout() != ConnectionFactory.DEFAULT_CONNECTION_TIMEOUT) {
      target.setConnectionTimeout(copy.getConnectionTimeout());
    }
    if (copy.getSocketFactory() != null && !(copy.getSocketFactory() instanceof SSLSocketFactory)) {
      target.setSocketFactory(copy.getSocketFactory());
    }
    target.setSocketConfigurator(copy.getSocketConfigurator());
    target.setMetricsCollector(copy.getMetricsCollector());
    target.setClientProperties(new HashMap<>(copy.getClientProperties()));
    ifChanged(ConnectionParams::getRequestedHeartbeat, target::setRequestedHeartbeat);
    ifChanged(ConnectionParams::getRequestedChannelMax, target::setRequestedChannelMax);
    ifChanged(ConnectionParams::getRequestedFrameMax, target::setRequestedFrameMax);
    ifChanged(ConnectionParams::getHandshakeTimeout, target::setHandshakeTimeout);
    ifChanged(ConnectionParams::getShutdownTimeout, target::setShutdownTimeout);
    ifChanged(ConnectionParams::getChannelRpcTimeout, target::setChannelRpcTimeout);
    ifChanged(ConnectionParams::getWorkPoolTimeout, target::setWorkPoolTimeout);
    ifChanged(ConnectionParams::getMaxInboundMessageBodySize, target::setMaxInboundMessageBodySize);
    ifChanged(ConnectionParams::getSaslConfig, target::setSaslConfig);
    ifChanged(ConnectionParams::getCredentialsRefreshService, target::setCredentialsRefreshService);
    ifChanged(ConnectionParams::getHeartbeatExecutor, target::setHeartbeatExecutor);
    ifChanged(ConnectionParams::getShutdownExecutor, target::setShutdownExecutor);
    ifChanged(ConnectionParams::getTrafficListener, target::setTrafficListener);
    ifChanged(ConnectionParams::getErrorOnWriteListener, target::setErrorOnWriteListener);
    ifChanged(
        ConnectionParams::channelShouldCheckRpcResponseType,
        target::setChannelShouldCheckRpcResponseType);
    ifOfAnotherClass(ConnectionParams::getThreadFactory, target::setThreadFactory);
    ifOfAnotherClass(ConnectionParams::getExceptionHandler, target::setExceptionHandler);
    try {
      target.setUserIdFromUsername(given.isUserIdFromUsername());
    } catch (NoSuchMethodError e) {
      // amqp-client has this setting from 5.39 on.
    }
  }

  private <T extends @Nullable Object> void ifChanged(
      Function<ConnectionParams, T> setting, Consumer<T> setter) {
    if (!Objects.equals(setting.apply(given), setting.apply(defaults))) {
      setter.accept(setting.apply(given));
    }
  }

  /** For settings whose default is another object in each factory. */
  private <T> void ifOfAnotherClass(Function<ConnectionParams, T> setting, Consumer<T> setter) {
    T value = setting.apply(given);
    if (value != null && value.getClass() != setting.apply(defaults).getClass()) {
      setter.accept(value);
    }
  }
}
