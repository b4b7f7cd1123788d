package io.floatvalve.pulsar.internal.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.util.TlsFailure;
import io.floatvalve.internal.util.TlsProbe;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Finds out why the first connection fails. If a TLS handshake fails, Pulsar's client tries again
 * until the timeout, and then reports only the timeout. So this class opens a connection of its own
 * while the first producer or consumer is being opened, and reports the reason at once.
 */
public final class ConnectionCheck {
  private static final Duration USUAL_OPENING_TIME = Duration.ofSeconds(1);
  private static final Duration MAX_PROBE_TIME = Duration.ofSeconds(2);
  private static final String WEB_PORT =
      "this port answers HTTP, so it is probably that of the admin API. Use the broker's port, by"
          + " default 6650, or 6651 with TLS";

  /*
   * The commands PING and PONG: see https://pulsar.apache.org/docs/developing-binary-protocol.
   * A frame contains the size of the rest, the size of the command, and a BaseCommand. The
   * BaseCommand contains its type and an empty body.
   */
  private static final byte[] PING = {0, 0, 0, 9, 0, 0, 0, 5, 8, 18, (byte) 0x92, 1, 0};
  private static final byte[] PONG = {0, 0, 0, 9, 0, 0, 0, 5, 8, 19, (byte) 0x9A, 1, 0};

  private final ClientSettings settings;
  private volatile boolean connectedBefore;
  private volatile boolean pingMetHttp;

  public ConnectionCheck(ClientSettings settings) {
    this.settings = settings;
  }

  /** Checks the token supplier, unless a connection has succeeded before. */
  public void checkToken() {
    if (!connectedBefore) {
      settings.checkToken();
    }
  }

  /**
   * Returns whether one of the addresses can be reached. With TLS or HTTP, the broker only has to
   * accept a connection. Otherwise it has to answer a ping. Like Pulsar's client, this method tries
   * each IP address of a name.
   *
   * @param patience how long a broker that has accepted the connection may take for its answer
   */
  public boolean isReachable(Duration patience) {
    return settings.usesUnsupportedTransport()
        || settings.addresses().stream()
            .flatMap(ConnectionCheck::resolve)
            .anyMatch(
                each ->
                    (settings.isTls() || settings.isHttp())
                        ? acceptsConnections(each)
                        : answersPing(each, patience));
  }

  /** Returns the reason after {@link #isReachable} has returned false. */
  public String whyUnreachable() {
    return pingMetHttp && !connectedBefore ? WEB_PORT : "the broker cannot be reached";
  }

  private static Stream<InetSocketAddress> resolve(URI address) {
    try {
      return Arrays.stream(InetAddress.getAllByName(address.getHost()))
          .map(each -> new InetSocketAddress(each, ServiceUrl.port(address)));
    } catch (UnknownHostException e) {
      return Stream.empty();
    }
  }

  private boolean acceptsConnections(InetSocketAddress address) {
    try (Socket socket = new Socket()) {
      socket.connect(address, (int) probeTimeout().toMillis());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Waits until a producer or consumer is open. Fails if the broker is silent, or as soon as this
   * class has found out why opening cannot succeed.
   */
  public <T> T await(CompletableFuture<T> opening, SlidingTimeout wait)
      throws ExecutionException, TimeoutException, InterruptedException {
    if (connectedBefore) {
      return wait.await(opening);
    }
    // The check can complete this copy with an exception. The caller still needs the original
    // result.
    CompletableFuture<T> openingOrFailure = opening.thenApply(value -> value);
    Thread probe =
        Daemons.named("floatvalve-pulsar-probe", () -> findConnectionProblem(openingOrFailure));
    try {
      probe.start();
    } catch (OutOfMemoryError e) {
      // The process cannot start another thread. Pulsar's client reports a failure too, but later.
    }
    try {
      T value = wait.await(openingOrFailure);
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
    List<String> problems = new ArrayList<>();
    for (URI each : settings.addresses()) {
      String problem = settings.isTls() ? tlsProblem(each, opening) : plainProblem(each);
      if (problem == null) {
        failIfAllAreWebPorts(opening);
        return; // otherwise, Pulsar's client may succeed with this address
      }
      // If there is only one address, the caller adds it to the message of the exception.
      boolean onlyOne = settings.addresses().size() == 1;
      problems.add((onlyOne ? "" : each.getHost() + ":" + ServiceUrl.port(each) + ": ") + problem);
    }
    var unused =
        opening.completeExceptionally(
            new BrokerException(Kind.INVALID, String.join("; ", problems), null));
  }

  /** The broker counts as unreachable, because a proxy may answer HTTP only while it is down. */
  private void failIfAllAreWebPorts(CompletableFuture<?> opening) {
    if (!settings.isHttp()
        && !settings.isTls()
        && isStillOpening(opening)
        && settings.addresses().stream().allMatch(this::answersHttp)) {
      var unused =
          opening.completeExceptionally(new BrokerException(Kind.UNREACHABLE, WEB_PORT, null));
    }
  }

  /** Uses a ping, because a broker that is only slow would log an HTTP request as an error. */
  private boolean answersHttp(URI address) {
    return !answersPing(address, probeTimeout()) && pingMetHttp;
  }

  /** Returns the time that is enough for a broker that is not slow. */
  public Duration probeTimeout() {
    Duration timeout = settings.connectTimeout();
    return timeout.compareTo(MAX_PROBE_TIME) < 0 ? timeout : MAX_PROBE_TIME;
  }

  private @Nullable String plainProblem(URI address) {
    return TlsProbe.usesTls(address.getHost(), ServiceUrl.port(address), probeTimeout())
        ? "this port uses TLS, use " + (settings.isHttp() ? "https://" : "pulsar+ssl://")
        : null;
  }

  private @Nullable String tlsProblem(URI address, CompletableFuture<?> opening) {
    SSLContext context;
    try {
      context = new TlsContexts(settings).fromPemFiles();
    } catch (GeneralSecurityException | IOException | RuntimeException e) {
      String words = TlsFailure.explain(e);
      return "the TLS files cannot be used: " + (words == null ? ClientErrors.describe(e) : words);
    }
    if (context == null) {
      return null;
    }
    String problem =
        TlsProbe.findFailure(
            context.getSocketFactory(),
            address.getHost(),
            ServiceUrl.port(address),
            settings.verifiesHostNames(),
            probeTimeout());
    return problem == null && isStillOpening(opening) && answersPing(address, probeTimeout())
        ? "this port does not use TLS, use pulsar://"
        : problem;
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
  private boolean answersPing(URI address, Duration patience) {
    pingMetHttp = false;
    return resolve(address).anyMatch(each -> answersPing(each, patience));
  }

  private boolean answersPing(InetSocketAddress address, Duration patience) {
    int millis = (int) Math.max(1, probeTimeout().toMillis());
    try (Socket socket = new Socket()) {
      socket.connect(address, millis);
      socket.setSoTimeout((int) Math.max(1, patience.toMillis()));
      socket.getOutputStream().write(PING);
      byte[] answer = socket.getInputStream().readNBytes(PONG.length);
      pingMetHttp = new String(answer, US_ASCII).startsWith("HTTP/");
      return Arrays.equals(answer, PONG);
    } catch (IOException e) {
      pingMetHttp = false;
      return false;
    }
  }
}
