package io.floatvalve.cli.internal.common;

import com.rabbitmq.client.DefaultSaslConfig;
import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.ClientBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** A mixin for the first parameter of a subcommand: the address of a broker. */
public final class BrokerOptions {
  private static final String USERNAME = "FLOATVALVE_USERNAME";
  private static final String PASSWORD = "FLOATVALVE_PASSWORD";
  private static final String TOKEN = "FLOATVALVE_TOKEN";
  private static final String CONNECTION_NAME = "floatvalve-cli";

  public static final String CREDENTIALS =
      "Credentials come from the environment: "
          + USERNAME
          + " and "
          + PASSWORD
          + " for RabbitMQ, "
          + TOKEN
          + " for Pulsar.";

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command = CommandSpec.create();

  @Parameters(
      index = "0",
      paramLabel = "URI",
      description = "amqp[s]://host/vhost or pulsar[+ssl]://host:port. " + CREDENTIALS)
  private String uri = "";

  @Mixin private TlsOptions tlsOptions = new TlsOptions();

  private final Map<String, String> environment;

  public BrokerOptions(Map<String, String> environment) {
    this.environment = environment;
  }

  public boolean isPulsar() {
    return uri.matches("(?is)pulsar(\\+ssl)?://.*");
  }

  /** Connects in the background. Returns a {@link RabbitMessaging} or {@link PulsarMessaging}. */
  public Messaging open(Consumer<Event> listener, @Nullable String managementUri) {
    try {
      SSLContext tls = tlsOptions.context(uri);
      return isPulsar() ? openPulsar(listener) : openRabbit(listener, tls, managementUri);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), String.valueOf(e.getMessage()), e);
    }
  }

  private void configureTls(ClientBuilder client) {
    tlsOptions.configure(client, token().isEmpty());
  }

  public PulsarClient pulsarClient() throws PulsarClientException {
    ClientBuilder builder =
        PulsarClient.builder().serviceUrl(uri).enableTlsHostnameVerification(true);
    configureTls(builder);
    if (!token().isEmpty()) {
      builder.authentication(AuthenticationFactory.token(token()));
    }
    return builder.build();
  }

  /** Returns the token for Pulsar, or an empty string. */
  String token() {
    return variable(TOKEN).strip();
  }

  private Messaging openPulsar(Consumer<Event> listener) {
    PulsarMessaging.Builder builder =
        PulsarMessaging.builder().serviceUrl(uri).client(this::configureTls);
    if (!token().isEmpty()) {
      builder.token(this::token);
    }
    return builder.name(CONNECTION_NAME).onEvent(listener).build();
  }

  private Messaging openRabbit(
      Consumer<Event> listener, @Nullable SSLContext tls, @Nullable String managementUri) {
    if (!uri.matches("(?is)amqps?://.*")) {
      throw new IllegalArgumentException(
          "The URI must start with amqp://, amqps://, pulsar:// or pulsar+ssl://");
    }
    if (variable(USERNAME).isEmpty() != variable(PASSWORD).isEmpty()) {
      throw new IllegalArgumentException("Set both " + USERNAME + " and " + PASSWORD + ", or none");
    }
    RabbitMessaging.Builder builder = RabbitMessaging.builder().uri(uri);
    if (!variable(USERNAME).isEmpty()) {
      builder.credentials(variable(USERNAME), variable(PASSWORD));
    } else if (tlsOptions.hasCertificate() && !uri.contains("@")) {
      builder.connectionFactory(factory -> factory.setSaslConfig(DefaultSaslConfig.EXTERNAL));
    }
    if (tls != null) {
      builder.sslContext(tls);
    }
    if (managementUri != null) {
      builder.managementUri(managementUri);
    }
    return builder.name(CONNECTION_NAME).onEvent(listener).build();
  }

  private String variable(String name) {
    return environment.getOrDefault(name, "");
  }

  /** Hides the credentials of URIs and of the environment. Errors of picocli repeat arguments. */
  public static String withoutSecrets(String text, Map<String, String> environment) {
    String hidden = text.replaceAll("(?s)(://|(?<=')[^\\s':]+:(?!//)).*@", "$1***@");
    for (String name : List.of(PASSWORD, TOKEN)) {
      String secret = environment.getOrDefault(name, "").strip();
      hidden = secret.isEmpty() ? hidden : hidden.replace(secret, "***");
    }
    return hidden;
  }
}
