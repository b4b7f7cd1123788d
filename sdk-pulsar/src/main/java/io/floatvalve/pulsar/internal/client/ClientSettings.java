package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.spi.BrokerException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationDataProvider;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.ClientBuilder;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SizeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The address of the broker, and the application's settings for Pulsar's client. Thread-safe. */
public final class ClientSettings {
  /*
   * After a failed request, Pulsar's client tries again, and reports the reason only after the
   * lookup timeout. So this timeout must be shorter than the time for which callers wait. It does
   * not limit a slow answer. The backoff is short, so that the client can still try several times.
   */
  private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(4);
  private static final Duration LONGEST_BACKOFF = Duration.ofSeconds(1);

  /** Half of the client's default, so that it can try a second address within one opening. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

  /**
   * Half of the client's default. It notices a silent connection after one to two intervals, and
   * that should be within the default publish timeout. Only a complete frame counts as a sign of
   * life, so this also cuts a slow connection sooner in the middle of a large message. That is why
   * consumers and failed messages, which have no such timeout, keep the default.
   */
  private static final int PUBLISHER_KEEP_ALIVE_SECONDS = 15;

  private static final Logger LOG = LoggerFactory.getLogger(ClientSettings.class);
  private static final Set<String> RESERVED =
      Set.of("serviceUrl", "serviceUrlProvider", "statsInterval", "memoryLimit");

  private final String serviceUrl;
  private final @Nullable Supplier<String> token;
  private final NativeSettings<ClientBuilder> custom;
  private final NativeSettings.Values values;
  private final TokenSupplier tokenSupplier;
  // Only a client starts a plugin, and the application's function may create one for each client.
  private volatile @Nullable Authentication startedPlugin;

  /**
   * Creates the settings. Checks the address, and calls {@code settings} once to find errors early.
   *
   * @param serviceUrl a scheme, and one or more hosts separated by commas
   * @param token returns a token for each new connection; null for none
   * @param settings changes the settings of each new Pulsar client
   */
  public ClientSettings(
      String serviceUrl, @Nullable Supplier<String> token, Consumer<ClientBuilder> settings) {
    this.serviceUrl = ServiceUrl.normalize(serviceUrl);
    this.token = token;
    this.tokenSupplier = new TokenSupplier(token);
    this.custom = new NativeSettings<>(ClientBuilder.class, RESERVED, settings);
    this.values = custom.applyTo(PulsarClient.builder());
    if (isTls() && !verifiesHostNames()) {
      LOG.warn(
          "{}: host names of certificates are not verified. Anyone with a trusted certificate can"
              + " pretend to be the broker.",
          hosts());
    }
  }

  /**
   * Creates a Pulsar client. It has no memory limit, because publishers and consumers have limits
   * of their own.
   *
   * @param statistics whether its consumers count the messages that they could not read
   * @param publishers whether it is for the application's publishers
   * @param timer is used unless the application has set its own {@code sharedResources}
   */
  public PulsarClient newClient(boolean statistics, boolean publishers, SharedTimer timer)
      throws PulsarClientException {
    ClientBuilder b =
        PulsarClient.builder()
            .serviceUrl(serviceUrl)
            .connectionTimeout((int) CONNECT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .lookupTimeout((int) LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .maxBackoffInterval(LONGEST_BACKOFF.toMillis(), TimeUnit.MILLISECONDS)
            .ioThreads(1) // not one for each core, because a Messaging has up to six clients
            .enableTlsHostnameVerification(true) // or any trusted certificate would be accepted
            .allowTlsInsecureConnection(false);
    if (publishers) {
      b.keepAliveInterval(PUBLISHER_KEEP_ALIVE_SECONDS, TimeUnit.SECONDS);
    }
    NativeSettings.Values applied = custom.applyTo(b, this::setToken);
    setStatistics(b, statistics);
    b.memoryLimit(0, SizeUnit.BYTES);
    try {
      PulsarClient client = buildInDaemonThread(b, timer);
      startedPlugin = applied.find("authentication") instanceof Authentication set ? set : null;
      return client;
    } catch (IllegalStateException e) {
      // `build` fails, for example, if the process has no free file descriptors. A later attempt
      // can succeed.
      throw new PulsarClientException(e);
    }
  }

  /**
   * The threads of a client are daemons only if the thread that builds it is one. They must not
   * keep the JVM running, because the engine does that while it has work.
   */
  private PulsarClient buildInDaemonThread(ClientBuilder b, SharedTimer timer)
      throws PulsarClientException {
    CompletableFuture<PulsarClient> built = new CompletableFuture<>();
    Runnable build =
        () -> {
          try {
            if (!sharesThreads()) {
              timer.applyTo(b);
            }
            built.complete(b.build());
          } catch (Throwable e) {
            built.completeExceptionally(e);
          }
        };
    Daemons.named("floatvalve-pulsar-build", build).start();
    try {
      return built.join(); // ignores interrupts, or nobody would close the client
    } catch (CompletionException e) {
      Throwable cause = ClientErrors.cause(e);
      if (cause instanceof Error error) {
        throw error;
      }
      if (cause instanceof RuntimeException unchecked) {
        throw unchecked;
      }
      throw cause instanceof PulsarClientException known ? known : new PulsarClientException(cause);
    }
  }

  private void setToken(ClientBuilder b) {
    if (token != null) {
      b.authentication(AuthenticationFactory.token(tokenSupplier::get));
    }
  }

  /** With statistics, Pulsar's client logs all its settings for each new producer and consumer. */
  @SuppressWarnings("deprecation") // there is no replacement
  private static void setStatistics(ClientBuilder b, boolean enabled) {
    b.statsInterval(enabled ? 1 : 0, TimeUnit.DAYS);
  }

  /** Returns the hosts and ports of the address. They contain no secret. */
  public String hosts() {
    return serviceUrl.substring(serviceUrl.indexOf("://") + 3);
  }

  /** Returns one address for each host. */
  public List<URI> addresses() {
    String scheme = ServiceUrl.schemeOf(serviceUrl);
    return Arrays.stream(hosts().split(","))
        .map(each -> URI.create(scheme + each.strip()))
        .filter(each -> each.getHost() != null)
        .toList();
  }

  public boolean isTls() {
    return serviceUrl.startsWith("pulsar+ssl://") || serviceUrl.startsWith("https://");
  }

  /** Returns whether the addresses are web ports, at which the client looks up the brokers. */
  boolean isHttp() {
    return serviceUrl.startsWith("http");
  }

  /** Returns the port of one of the {@link #addresses}, or the default of its scheme. */
  public static int port(URI address) {
    return ServiceUrl.port(address);
  }

  /** Returns whether the clients may run on threads that belong to the application. */
  boolean sharesThreads() {
    return values.has("sharedResources");
  }

  boolean verifiesHostNames() {
    return values.get("enableTlsHostnameVerification", true);
  }

  /**
   * Returns whether the application uses a proxy, a key store or another setting that {@link
   * ConnectionCheck} does not support.
   */
  boolean usesUnsupportedTransport() {
    return values.has("proxyServiceUrl")
        || values.has("socks5ProxyAddress")
        || values.has("useKeyStoreTls")
        || values.has("tlsTrustStorePath")
        || values.has("tlsKeyStorePath")
        || values.has("sslFactoryPlugin")
        || values.has("tlsFactoryClassName")
        || values.get("allowTlsInsecureConnection", false);
  }

  @Nullable Path trustedCertificates() {
    return path("tlsTrustCertsFilePath");
  }

  /** Returns the file with the client certificate, or null. */
  @Nullable Path certificate() {
    return path("tlsCertificateFilePath");
  }

  /** Returns the file with the private key of {@link #certificate}, or null. */
  @Nullable Path privateKey() {
    return path("tlsKeyFilePath");
  }

  /** Returns what the application has passed to a method of {@link ClientBuilder}. */
  <V> V value(String setting, V defaultValue) {
    return values.get(setting, defaultValue);
  }

  /** Returns the {@code Authorization} header for the admin API, or an empty text. */
  public String authorization() {
    Authentication plugin = startedPlugin;
    String header = plugin == null ? "" : authorizationOf(plugin);
    return token == null || !header.isEmpty() ? header : "Bearer " + token.get();
  }

  private String authorizationOf(Authentication plugin) {
    try {
      AuthenticationDataProvider data = plugin.getAuthData(addresses().get(0).getHost());
      Set<Map.Entry<String, String>> headers = data.hasDataForHttp() ? data.getHttpHeaders() : null;
      return Stream.ofNullable(headers)
          .flatMap(Set::stream)
          .filter(each -> each.getKey().equalsIgnoreCase("Authorization"))
          .map(Map.Entry::getValue)
          .findFirst()
          .orElse("");
    } catch (Exception e) {
      throw new IllegalStateException("the authentication plugin failed", e);
    }
  }

  public TokenSupplier tokenSupplier() {
    return tokenSupplier;
  }

  private @Nullable Path path(String setting) {
    return values.find(setting) instanceof String file && !file.isBlank() ? Path.of(file) : null;
  }

  /** Returns the authentication plugin that the application has set, or null. */
  @Nullable Authentication authentication() {
    return values.find("authentication") instanceof Authentication plugin ? plugin : null;
  }

  Duration connectTimeout() {
    return values.duration("connectionTimeout", CONNECT_TIMEOUT);
  }

  /**
   * Calls the token supplier once, to find out whether it fails. Pulsar's client would report only
   * that the connection was lost.
   *
   * @throws BrokerException with the reason, if the supplier fails or returns no token
   */
  void checkToken() {
    BrokerException failure = values.has("authentication") ? null : tokenSupplier.check();
    if (failure != null) {
      throw failure;
    }
  }

  /** Returns a text without secrets. */
  @Override
  public String toString() {
    return "ClientSettings[" + hosts() + "]";
  }
}
