package io.floatvalve.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.util.TlsFailure;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests to the management API of a broker without blocking. The time and the size of each
 * response are limited. Exceptions contain no secrets. Thread-safe.
 */
public final class AdminHttp {
  private static final int MAX_BYTES = 8 << 20;
  private static final int MAX_WAITING_REQUESTS = 10_000;
  private static final int OK = 200;
  private static final int NO_CONTENT = 204;
  private static final int MAX_REDIRECTS = 3;
  private static final Set<Integer> REDIRECT_CODES = Set.of(301, 302, 307, 308);

  private final String base;
  private final Supplier<String> authorization;
  private final Duration timeout;
  private final @Nullable Set<String> trustedHosts;
  private final Callable<SSLContext> tls;
  private volatile @Nullable HttpClient client;

  /** Starts requests, because the application's supplier of credentials may wait for a server. */
  private final Executor starter = newStarter();

  /**
   * Creates a client. It does not connect before the first request.
   *
   * @param base {@code http://host:port} or {@code https://…}, without user and password
   * @param authorization returns the {@code Authorization} header for each request, or an empty
   *     string
   * @param timeout the maximum time until a response is complete
   * @param trustedHosts the hosts to which the {@code Authorization} header may be sent after a
   *     redirect, in addition to the host of {@code base}. Requests without this header follow all
   *     redirects. If null, no redirects are followed
   * @param tls returns the TLS context for {@code https}; called for each request until it succeeds
   * @throws IllegalArgumentException if the address is invalid
   */
  public AdminHttp(
      String base,
      Supplier<String> authorization,
      Duration timeout,
      @Nullable Set<String> trustedHosts,
      Callable<SSLContext> tls) {
    this.base = validated(base.strip());
    this.authorization = authorization;
    this.timeout = timeout;
    this.trustedHosts = trustedHosts == null ? null : Set.copyOf(trustedHosts);
    this.tls = tls;
  }

  private static Executor newStarter() {
    return new ThreadPoolExecutor(
        0,
        1,
        1,
        TimeUnit.SECONDS,
        new LinkedBlockingQueue<>(MAX_WAITING_REQUESTS),
        Daemons.factory("floatvalve-admin"),
        // A request that is not started fails by its timeout.
        new ThreadPoolExecutor.DiscardPolicy());
  }

  private HttpClient client() {
    HttpClient known = client;
    if (known == null) {
      known = newClient();
      client = known;
    }
    return known;
  }

  private HttpClient newClient() {
    HttpClient.Builder builder =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(timeout)
            // The JVM's default proxy would see the password.
            .proxy(HttpClient.Builder.NO_PROXY)
            // The HttpClient would send the Authorization header to any host, so `send` follows
            // redirects itself.
            .followRedirects(HttpClient.Redirect.NEVER);
    try {
      return (base.startsWith("https") ? builder.sslContext(tls.call()) : builder).build();
    } catch (Exception e) {
      throw new RequestException("the connection cannot be set up: " + e);
    }
  }

  private static String validated(String base) {
    try {
      URI uri = new URI(base);
      String scheme = String.valueOf(uri.getScheme()).toLowerCase(Locale.ROOT);
      boolean http = scheme.equals("http") || scheme.equals("https");
      if (uri.getRawUserInfo() != null || base.contains("@")) {
        throw new IllegalArgumentException(
            "the address must not contain a user or password; use the settings for credentials");
      }
      if (!http || uri.getHost() == null || uri.getRawQuery() != null) {
        throw new IllegalArgumentException("the address must be http://host:port or https://…");
      }
      // The address of the management UI, as a browser shows it, ends with a fragment.
      return scheme + "://" + uri.getRawAuthority() + uri.getRawPath().replaceFirst("/$", "");
    } catch (URISyntaxException e) {
      // The exception's message repeats the address, which may contain a password.
      throw new IllegalArgumentException("the address is not a valid URI: " + e.getReason());
    }
  }

  /** Percent-encodes a text, so that it can be one segment of a URL path. */
  public static String encoded(String part) {
    return URLEncoder.encode(part, UTF_8).replace("+", "%20");
  }

  /**
   * Sends a GET request.
   *
   * @param path begins with a slash; each segment must be {@link #encoded}
   * @return a future of the response. If the request fails, the {@link IOException} contains the
   *     URL and the reason
   */
  public CompletableFuture<Json> get(String path) {
    return request("GET", path, OK)
        .thenApply(
            body -> {
              try {
                return Json.parse(body);
              } catch (IllegalArgumentException e) {
                throw failure("GET", path, String.valueOf(e.getMessage()));
              }
            });
  }

  /** Like {@link #get}, for a POST request. Neither it nor its response has a body. */
  public CompletableFuture<Void> post(String path) {
    return request("POST", path, NO_CONTENT).thenAccept(body -> {});
  }

  private CompletableFuture<String> request(String method, String path, int expectedStatus) {
    AtomicReference<Sent> currentRequest = new AtomicReference<>();
    return CompletableFuture.completedFuture(URI.create(base + path))
        .thenComposeAsync(
            target -> send(method, target, secret(), MAX_REDIRECTS, currentRequest), starter)
        .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
        .handle(
            (response, error) -> {
              Sent last = currentRequest.get();
              String where = last == null ? "" : last.describeRedirect();
              if (error != null) {
                boolean unused = last != null && last.response().cancel(true);
                throw failure(method, path, describe(error) + where);
              }
              if (response.statusCode() != expectedStatus) {
                throw failure(method, path, describe(response.statusCode()) + where);
              }
              return response.body();
            });
  }

  private String secret() {
    String secret;
    try {
      secret = authorization.get().strip();
    } catch (Throwable e) { // the code of the application can throw anything
      throw new RequestException("the supplier of the credentials threw " + e.getClass().getName());
    }
    if (secret.chars().anyMatch(c -> c < ' ' || c > '~')) {
      throw new RequestException("the credentials contain a character that HTTP does not allow");
    }
    return secret;
  }

  private static String describe(int status) {
    return "status "
        + status
        + switch (status) {
          case 401, 403 -> ", check the credentials and their permissions";
          default -> REDIRECT_CODES.contains(status) ? ", a redirect that is not followed" : "";
        };
  }

  private String describe(Throwable error) {
    Throwable cause =
        error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
    if (cause instanceof RequestException) {
      return String.valueOf(cause.getMessage());
    }
    if (cause instanceof TimeoutException || cause instanceof HttpTimeoutException) {
      return "no answer within " + TimeText.of(timeout);
    }
    // The messages of other exceptions can repeat a header or the response.
    String tlsFailure = TlsFailure.explain(cause);
    return tlsFailure == null ? cause.getClass().getSimpleName() : tlsFailure;
  }

  private CompletableFuture<HttpResponse<String>> send(
      String method,
      URI target,
      String secret,
      int redirects,
      AtomicReference<Sent> currentRequest) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(target)
            .method(method, HttpRequest.BodyPublishers.noBody())
            .timeout(timeout)
            .header("Accept", "application/json");
    if (!secret.isEmpty()) {
      request.header("Authorization", secret);
    }
    CompletableFuture<HttpResponse<String>> sent =
        client().sendAsync(request.build(), info -> new LimitedBody());
    currentRequest.set(new Sent(target, redirects < MAX_REDIRECTS, sent));
    return sent.thenCompose(
        response -> {
          boolean redirected = REDIRECT_CODES.contains(response.statusCode());
          if (!redirected || trustedHosts == null || redirects == 0) {
            return CompletableFuture.completedFuture(response);
          }
          return send(
              method,
              redirectTarget(target, response, secret),
              secret,
              redirects - 1,
              currentRequest);
        });
  }

  /** Returns the target of a redirect, or throws if the redirect must not be followed. */
  private URI redirectTarget(URI from, HttpResponse<?> response, String secret) {
    String location = response.headers().firstValue("Location").orElse("");
    URI next;
    try {
      next = from.resolve(location);
    } catch (IllegalArgumentException e) {
      throw new RequestException("the server redirects to an invalid address");
    }
    String host = String.valueOf(next.getHost());
    URI configured = URI.create(base);
    boolean known =
        secret.isEmpty()
            || (host.equalsIgnoreCase(configured.getHost()) && port(next) == port(configured))
            || (trustedHosts != null && trustedHosts.stream().anyMatch(host::equalsIgnoreCase));
    if (!known || !from.getScheme().equals(next.getScheme())) {
      throw new RequestException(
          "redirect to "
              + next.getScheme()
              + "://"
              + host
              + " not followed: it is not a configured address");
    }
    return next;
  }

  private static int port(URI uri) {
    boolean tls = "https".equals(uri.getScheme());
    return uri.getPort() >= 0 ? uri.getPort() : tls ? 443 : 80;
  }

  private record Sent(URI target, boolean redirected, CompletableFuture<?> response) {
    /** Names only the host and the port, because the rest of the address can contain a secret. */
    String describeRedirect() {
      return redirected ? ", after a redirect to " + target.getHost() + ":" + port(target) : "";
    }
  }

  /** A failure whose message contains no secret. */
  private static final class RequestException extends RuntimeException {
    private static final long serialVersionUID = 1;

    RequestException(String why) {
      super(why);
    }
  }

  private CompletionException failure(String method, String path, String why) {
    return new CompletionException(new IOException(method + " " + base + path + ": " + why));
  }

  @Override
  public String toString() {
    return base;
  }

  /** Collects the body of a response. Fails if the body is too large. */
  private static final class LimitedBody implements HttpResponse.BodySubscriber<String> {
    private final CompletableFuture<String> body = new CompletableFuture<>();
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private Flow.@Nullable Subscription subscription;

    @Override
    public CompletionStage<String> getBody() {
      return body;
    }

    @Override
    public void onSubscribe(Flow.Subscription newSubscription) {
      subscription = newSubscription;
      newSubscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(List<ByteBuffer> buffers) {
      for (ByteBuffer each : buffers) {
        if (bytes.size() + each.remaining() > MAX_BYTES) {
          if (subscription != null) {
            subscription.cancel();
          }
          body.completeExceptionally(
              new IOException("the response is larger than " + MAX_BYTES + " bytes"));
          return;
        }
        byte[] copy = new byte[each.remaining()];
        each.get(copy);
        bytes.writeBytes(copy);
      }
    }

    @Override
    public void onError(Throwable error) {
      body.completeExceptionally(error);
    }

    @Override
    public void onComplete() {
      body.complete(bytes.toString(UTF_8));
    }
  }
}
