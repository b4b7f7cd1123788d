package examples.invoicing;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.floatvalve.Health;
import io.floatvalve.Messaging;
import java.io.IOException;
import java.net.InetSocketAddress;

/** Serves the status with the codes of its findings, and the explanation in words. */
final class HealthEndpoint {
  private HealthEndpoint() {}

  static void start(InetSocketAddress address, Messaging messaging) throws IOException {
    HttpServer server = HttpServer.create(address, 0);
    server.createContext(
        "/health",
        request -> {
          Health health = messaging.health();
          var codes = health.findings().stream().map(Health.Finding::code).toList();
          respond(
              request,
              health.status() == Health.Status.DOWN ? 503 : 200,
              health.status() + " " + codes);
        });
    server.createContext("/explain", request -> respond(request, 200, messaging.explain()));
    server.start();
  }

  private static void respond(HttpExchange request, int status, String text) throws IOException {
    byte[] body = (text + "\n").getBytes(UTF_8);
    try (request) {
      request.getResponseHeaders().set("Content-Type", "text/plain; charset=utf-8");
      request.sendResponseHeaders(status, body.length);
      request.getResponseBody().write(body);
    }
  }
}
