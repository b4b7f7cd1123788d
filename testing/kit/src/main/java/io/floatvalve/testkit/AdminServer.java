package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** Imitates the management API of a broker, with the same answer to every request. */
public final class AdminServer implements AutoCloseable {
  private record Answer(int status, String body, @Nullable String redirect) {}

  private final HttpServer server;
  private final List<String> authorizations = new CopyOnWriteArrayList<>();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private volatile Answer answer = new Answer(200, "{}", null);

  private AdminServer(HttpServer server) throws IOException {
    this.server = server;
    server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::respond);
    server.start();
  }

  /** Starts a server without TLS. */
  public static AdminServer start() throws IOException {
    return new AdminServer(HttpServer.create());
  }

  /** Starts a server with a certificate of this authority for {@code localhost}. */
  public static AdminServer startWithTls(TestAuthority authority) throws IOException {
    HttpsServer server = HttpsServer.create();
    server.setHttpsConfigurator(
        new HttpsConfigurator(authority.context(authority.issue("localhost"))));
    return new AdminServer(server);
  }

  /** Returns the address, with the host {@code localhost}. */
  public String url() {
    return (server instanceof HttpsServer ? "https" : "http")
        + "://localhost:"
        + server.getAddress().getPort();
  }

  /** Sets the answer to all further requests. */
  public void answer(int status, String body) {
    answer = new Answer(status, body, null);
  }

  /** Redirects all further requests to the same path of another server. */
  public void redirectTo(String url) {
    answer = new Answer(307, "{}", url);
  }

  /** Returns the {@code Authorization} header of each request so far. */
  public List<String> authorizations() {
    return List.copyOf(authorizations);
  }

  /** Returns the path of each request so far. */
  public List<String> requests() {
    return List.copyOf(requests);
  }

  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      Answer now = answer;
      requests.add(exchange.getRequestURI().getPath());
      authorizations.add(String.valueOf(exchange.getRequestHeaders().getFirst("Authorization")));
      if (now.redirect() != null) {
        exchange.getResponseHeaders().set("Location", now.redirect() + exchange.getRequestURI());
      }
      byte[] body = now.body().getBytes(UTF_8);
      exchange.sendResponseHeaders(now.status(), body.length);
      exchange.getResponseBody().write(body);
    }
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
