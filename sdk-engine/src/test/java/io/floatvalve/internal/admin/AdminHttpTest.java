package io.floatvalve.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Isolated // changes the proxy of the JVM
final class AdminHttpTest {
  private static final Duration LONG = Duration.ofSeconds(30);

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<String> authorizationHeaders = new CopyOnWriteArrayList<>();
  private final CountDownLatch testEnded = new CountDownLatch(1);
  private HttpServer server = serve();

  private HttpServer serve() {
    try {
      HttpServer made =
          HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
      made.setExecutor(threads);
      return made;
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  @BeforeEach
  void startServer() {
    server.start();
  }

  @AfterEach
  void stopServer() {
    testEnded.countDown();
    server.stop(0);
    threads.shutdownNow();
  }

  private void addResponse(String path, int status, String body) {
    server.createContext(
        path,
        exchange -> {
          authorizationHeaders.add(
              String.valueOf(exchange.getRequestHeaders().getFirst("Authorization")));
          if (status == 307) {
            exchange.getResponseHeaders().set("Location", base() + "/other");
          }
          byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
          exchange.sendResponseHeaders(status, bytes.length == 0 ? -1 : bytes.length);
          exchange.getResponseBody().write(bytes);
          exchange.close();
        });
  }

  private String base() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  private AdminHttp client(Duration timeout, boolean redirected) {
    return new AdminHttp(
        base() + "/",
        () -> "Bearer s3cret",
        timeout,
        redirected ? Set.of() : null,
        SSLContext::getDefault);
  }

  private static Json get(AdminHttp client, String path) throws Exception {
    return client.get(path).get(LONG.toSeconds(), TimeUnit.SECONDS);
  }

  @Test
  void request_sendsThePassword_andReadsJson() throws Exception {
    addResponse("/a b", 200, "{\"n\":7}");

    assertThat(get(client(LONG, false), "/" + AdminHttp.encoded("a b")).at("n").number())
        .hasValue(7);
    assertThat(authorizationHeaders).containsExactly("Bearer s3cret");
  }

  @Test
  void request_hasNoAuthorizationHeader_withoutAPassword() throws Exception {
    addResponse("/x", 200, "{}");

    assertThat(
            get(new AdminHttp(base(), () -> "", LONG, null, SSLContext::getDefault), "/x").exists())
        .isTrue();
    assertThat(authorizationHeaders).containsExactly("null");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/refused", "/text", "/huge", "/nowhere", "/endless", "/silent"})
  void exceptionForAFailedRequest_doesNotContainThePassword(String path) {
    addResponse("/refused", 401, "{\"s3cret\":1}");
    addResponse("/text", 200, "s3cret");
    addResponse("/huge", 200, "\"" + "x".repeat(9 << 20) + "\"");
    server.createContext(
        "/endless",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          OutputStream body = exchange.getResponseBody();
          body.write('"');
          body.flush();
          waitUntilTestEnds();
        });
    server.createContext("/silent", exchange -> waitUntilTestEnds());
    boolean hangs = path.equals("/endless") || path.equals("/silent");
    AdminHttp client = client(hangs ? Duration.ofMillis(300) : LONG, false);

    assertThatThrownBy(() -> get(client, path))
        .isInstanceOf(ExecutionException.class)
        .cause()
        .isInstanceOf(IOException.class)
        .hasMessageContaining(path)
        .hasMessageNotContaining("s3cret");
    assertThat(client.toString()).doesNotContain("s3cret");
  }

  private void waitUntilTestEnds() {
    try {
      testEnded.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void redirect_isFollowedOnlyIfEnabled() throws Exception {
    addResponse("/moved", 307, "");
    addResponse("/other", 200, "{\"here\":true}");

    assertThatThrownBy(() -> get(client(LONG, false), "/moved")).hasMessageContaining("307");
    assertThat(authorizationHeaders).hasSize(1);
    assertThat(get(client(LONG, true), "/moved").at("here").isTrue()).isTrue();
  }

  /** If the client followed the redirect, the other host would receive the password. */
  @Test
  void redirect_toAnUnknownHost_isNotFollowed() throws Exception {
    addResponse("/other", 200, "{\"here\":true}");
    String elsewhere = base().replace("127.0.0.1", "localhost");
    server.createContext(
        "/away",
        exchange -> {
          exchange.getResponseHeaders().set("Location", elsewhere + "/other");
          exchange.sendResponseHeaders(307, -1);
          exchange.close();
        });

    assertThatThrownBy(() -> get(client(LONG, true), "/away"))
        .hasMessageContaining("/away: redirect to http://localhost not followed");
    assertThat(authorizationHeaders).isEmpty();
    AdminHttp named =
        new AdminHttp(
            base(),
            () -> "Bearer s3cret",
            LONG,
            Set.of("localhost", "more"),
            SSLContext::getDefault);
    assertThat(get(named, "/away").at("here").isTrue()).isTrue();
    assertThat(authorizationHeaders).containsExactly("Bearer s3cret");
  }

  @Test
  void redirect_toAnotherPortOfTheHost_isNotFollowed() throws Exception {
    HttpServer other = serve();
    other.createContext("/", exchange -> authorizationHeaders.add("sent to another port"));
    other.start();
    try {
      server.createContext(
          "/away",
          exchange -> {
            exchange
                .getResponseHeaders()
                .set("Location", "http://127.0.0.1:" + other.getAddress().getPort() + "/x");
            exchange.sendResponseHeaders(307, -1);
            exchange.close();
          });

      assertThatThrownBy(() -> get(client(LONG, true), "/away"))
          .hasMessageContaining("not followed");
      assertThat(authorizationHeaders).isEmpty();
    } finally {
      other.stop(0);
    }
  }

  @Test
  void proxyOfTheJvm_isNotUsed() throws Exception {
    addResponse("/x", 200, "{}");
    HttpServer proxy = serve(); // answers every request with 404
    proxy.start();
    ProxySelector before = ProxySelector.getDefault();
    ProxySelector.setDefault(ProxySelector.of(proxy.getAddress()));
    try {
      assertThat(get(client(LONG, false), "/x").exists()).isTrue();
    } finally {
      ProxySelector.setDefault(before);
      proxy.stop(0);
    }
  }

  @Test
  void redirect_toAnotherScheme_isNotFollowed() {
    server.createContext(
        "/plain",
        exchange -> {
          exchange.getResponseHeaders().set("Location", base().replace("http:", "https:") + "/x");
          exchange.sendResponseHeaders(307, -1);
          exchange.close();
        });

    assertThatThrownBy(() -> get(client(LONG, true), "/plain"))
        .hasMessageContaining("/plain: redirect to https://127.0.0.1 not followed");
  }

  @Test
  void redirectLoop_endsWithAnException() {
    addResponse("/circle", 307, "");
    server.createContext(
        "/other",
        exchange -> {
          authorizationHeaders.add("again");
          exchange.getResponseHeaders().set("Location", base() + "/other");
          exchange.sendResponseHeaders(307, -1);
          exchange.close();
        });

    assertThatThrownBy(() -> get(client(LONG, true), "/circle")).hasMessageContaining("307");
    assertThat(authorizationHeaders).hasSizeLessThan(5);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "http://user:s3cret@host:1",
        "ftp://host",
        "host:80",
        "http://",
        "http://h?s3cret",
        "http://a b s3cret"
      })
  void exceptionForAnInvalidAddress_doesNotContainItsPassword(String address) {
    assertThatThrownBy(() -> new AdminHttp(address, () -> "", LONG, null, SSLContext::getDefault))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageNotContaining("s3cret")
        .hasNoCause();
  }

  @Test
  void credentialsThatBlock_doNotBlockTheCaller() {
    addResponse("/a", 200, "{}");
    CompletableFuture<String> secret =
        new CompletableFuture<String>().completeOnTimeout("late", 10, TimeUnit.SECONDS);
    AdminHttp http = new AdminHttp(base(), secret::join, LONG, null, SSLContext::getDefault);

    CompletableFuture<Json> answer = http.get("/a");
    secret.complete("Bearer s3cret");

    assertThat(answer).succeedsWithin(LONG);
    assertThat(authorizationHeaders).containsExactly("Bearer s3cret");
  }
}
