package io.floatvalve.pulsar;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.util.TlsFailure;
import io.floatvalve.internal.util.TlsProbe;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationDataProvider;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;

/**
 * Finds out why the first connection fails. If a TLS handshake fails, Pulsar's client tries again
 * until the timeout, and then reports only the timeout. So this class opens a connection of its own
 * while the first producer or consumer is being opened, and reports the reason at once.
 */
final class ConnectionCheck {
  private static final Duration USUAL_OPENING_TIME = Duration.ofSeconds(1);
  private static final Duration MAX_PROBE_TIME = Duration.ofSeconds(2);
  private static final int PLAIN_PORT = 6650;
  private static final int TLS_PORT = 6651;

  /*
   * The commands PING and PONG: see https://pulsar.apache.org/docs/developing-binary-protocol.
   * A frame contains the size of the rest, the size of the command, and a BaseCommand. The
   * BaseCommand contains its type and an empty body.
   */
  private static final byte[] PING = {0, 0, 0, 9, 0, 0, 0, 5, 8, 18, (byte) 0x92, 1, 0};
  private static final byte[] PONG = {0, 0, 0, 9, 0, 0, 0, 5, 8, 19, (byte) 0x9A, 1, 0};

  private static final String PEM_DASHES = "-----";
  private static final List<String> KEY_TYPES = List.of("RSA", "EC", "Ed25519");

  private final ClientSettings settings;
  private volatile boolean connectedBefore;

  ConnectionCheck(ClientSettings settings) {
    this.settings = settings;
  }

  /** Checks the token supplier, unless a connection has succeeded before. */
  void checkToken() {
    if (!connectedBefore) {
      settings.checkToken();
    }
  }

  /**
   * Returns whether one of the addresses can be reached. With TLS, the broker only has to accept a
   * connection. Without TLS, it has to answer a ping.
   */
  boolean isReachable() {
    return settings.usesUnsupportedTransport()
        || settings.addresses().stream()
            .anyMatch(each -> settings.isTls() ? acceptsConnections(each) : answersPing(each));
  }

  private boolean acceptsConnections(URI address) {
    try (Socket socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(address.getHost(), port(address)), (int) probeTimeout().toMillis());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Waits until a producer or consumer is open. Fails at the deadline, or as soon as this class has
   * found out why opening cannot succeed.
   *
   * @param deadline a value of {@link System#nanoTime}
   */
  <T> T await(CompletableFuture<T> opening, long deadline)
      throws ExecutionException, TimeoutException, InterruptedException {
    if (connectedBefore) {
      return opening.get(Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
    }
    // The check can complete this copy with an exception. The caller still needs the original
    // result.
    CompletableFuture<T> openingOrFailure = opening.thenApply(value -> value);
    Thread probe =
        new Thread(() -> findConnectionProblem(openingOrFailure), "floatvalve-pulsar-probe");
    probe.setDaemon(true);
    try {
      probe.start();
    } catch (OutOfMemoryError e) {
      // The process cannot start another thread. Pulsar's client reports a failure too, but later.
    }
    try {
      T value =
          openingOrFailure.get(Math.max(1, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
      connectedBefore = true;
      return value;
    } finally {
      probe.interrupt();
    }
  }

  private void findConnectionProblem(CompletableFuture<?> opening) {
    // This class cannot check a proxy or a key store. Without TLS, Pulsar's client usually reports
    // the reason itself within a second.
    if (settings.usesUnsupportedTransport() || (!settings.isTls() && !isStillOpening(opening))) {
      return;
    }
    List<String> refusals = new ArrayList<>();
    for (URI each : settings.addresses()) {
      String refusal = settings.isTls() ? tlsProblem(each, opening) : plainProblem(each);
      if (refusal == null) {
        return; // Pulsar's client may succeed with this address
      }
      // If there is only one address, the caller adds it to the message of the exception.
      boolean onlyOne = settings.addresses().size() == 1;
      refusals.add((onlyOne ? "" : each.getHost() + ":" + port(each) + ": ") + refusal);
    }
    var unused =
        opening.completeExceptionally(
            new BrokerException(Kind.INVALID, String.join("; ", refusals), null));
  }

  private int port(URI address) {
    return address.getPort() >= 0 ? address.getPort() : settings.isTls() ? TLS_PORT : PLAIN_PORT;
  }

  private Duration probeTimeout() {
    Duration timeout = settings.connectTimeout();
    return timeout.compareTo(MAX_PROBE_TIME) < 0 ? timeout : MAX_PROBE_TIME;
  }

  private @Nullable String plainProblem(URI address) {
    return TlsProbe.usesTls(address.getHost(), port(address), probeTimeout())
        ? "this port uses TLS, use pulsar+ssl://"
        : null;
  }

  private @Nullable String tlsProblem(URI address, CompletableFuture<?> opening) {
    SSLContext context;
    try {
      context = context();
    } catch (GeneralSecurityException | IOException | RuntimeException e) {
      String words = TlsFailure.explain(e);
      return words == null
          ? "the TLS files cannot be used: " + Failures.describe(e)
          : "the TLS files cannot be used: " + words;
    }
    if (context == null) {
      return null;
    }
    String refusal =
        TlsProbe.findFailure(
            context.getSocketFactory(),
            address.getHost(),
            port(address),
            settings.verifiesHostNames(),
            probeTimeout());
    return refusal == null && isStillOpening(opening) && answersPing(address)
        ? "this port does not use TLS, use pulsar://"
        : refusal;
  }

  /** Waits up to a second. Returns whether the producer or consumer is still being opened. */
  private static boolean isStillOpening(CompletableFuture<?> opening) {
    try {
      opening.get(USUAL_OPENING_TIME.toNanos(), TimeUnit.NANOSECONDS);
      return false;
    } catch (TimeoutException e) {
      return true;
    } catch (ExecutionException | InterruptedException e) {
      return false;
    }
  }

  /** Returns whether a broker answers a ping without TLS. No authentication is needed for that. */
  private boolean answersPing(URI address) {
    int millis = (int) Math.max(1, probeTimeout().toMillis());
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(address.getHost(), port(address)), millis);
      socket.setSoTimeout(millis);
      socket.getOutputStream().write(PING);
      return Arrays.equals(socket.getInputStream().readNBytes(PONG.length), PONG);
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Creates a TLS context from the certificates and keys that Pulsar's client uses. Returns null if
   * the private key has an unknown format.
   */
  private @Nullable SSLContext context() throws GeneralSecurityException, IOException {
    Certificate[] chain = null;
    PrivateKey key = null;
    Path certificate = settings.certificate();
    Path privateKey = settings.privateKey();
    Authentication authentication = settings.authentication();
    if (certificate != null && privateKey != null) {
      chain = certificates(certificate);
      key = key(privateKey);
      if (key == null) {
        return null;
      }
    } else if (authentication != null && authentication.getAuthMethodName().equals("tls")) {
      AuthenticationDataProvider data = authenticationData(authentication);
      if (data == null) {
        return null;
      }
      if (data.hasDataForTls()) {
        chain = data.getTlsCertificates();
        key = data.getTlsPrivateKey();
        if (chain == null || key == null) {
          return null; // the plugin uses a key store, which this class does not read
        }
      }
    }
    KeyManagerFactory clientKeys = null;
    if (key != null && chain != null) {
      KeyStore store = newKeyStore();
      store.setKeyEntry("shown", key, new char[0], chain);
      clientKeys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      clientKeys.init(store, new char[0]);
    }
    TrustManagerFactory trusted = null;
    Path file = settings.trustedCertificates();
    if (file != null) {
      KeyStore store = newKeyStore();
      int count = 0;
      for (Certificate each : certificates(file)) {
        store.setCertificateEntry("trusted" + count++, each);
      }
      trusted = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trusted.init(store);
    }
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(
        clientKeys == null ? null : clientKeys.getKeyManagers(),
        trusted == null ? null : trusted.getTrustManagers(),
        null);
    return context;
  }

  @SuppressWarnings("deprecation") // the replacement needs a host name, which has no effect here
  private static @Nullable AuthenticationDataProvider authenticationData(
      Authentication authentication) {
    try {
      return authentication.getAuthData();
    } catch (PulsarClientException | RuntimeException e) {
      return null; // Pulsar's client reports this failure itself
    }
  }

  private static KeyStore newKeyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, new char[0]);
    return store;
  }

  private static Certificate[] certificates(Path file) throws CertificateException, IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return CertificateFactory.getInstance("X.509")
          .generateCertificates(in)
          .toArray(Certificate[]::new);
    }
  }

  private static @Nullable PrivateKey key(Path file) throws IOException, GeneralSecurityException {
    String text = Files.readString(file);
    int begin = text.indexOf("BEGIN PRIVATE KEY" + PEM_DASHES);
    int end = text.indexOf(PEM_DASHES + "END PRIVATE KEY");
    if (begin < 0 || end < begin) {
      return null;
    }
    String body = text.substring(text.indexOf(PEM_DASHES, begin) + PEM_DASHES.length(), end);
    byte[] encoded = Base64.getMimeDecoder().decode(body.getBytes(StandardCharsets.US_ASCII));
    for (String type : KEY_TYPES) {
      try {
        return KeyFactory.getInstance(type).generatePrivate(new PKCS8EncodedKeySpec(encoded));
      } catch (InvalidKeySpecException e) {
        // The key has another type.
      }
    }
    return null;
  }
}
