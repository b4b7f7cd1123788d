package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;

/**
 * A management API that answers with random variants of one JSON object. Each answer depends only
 * on the seed and the path. The word {@code damaged} in a path makes it invalid.
 */
public final class RandomReplies implements AutoCloseable {
  /** Every answer contains this text in a field that clients do not need. */
  public static final String SECRET = "s3cret";

  private static final Pattern HOLE = Pattern.compile("\\?");
  private static final List<String> VALUES =
      List.of(
          "null",
          "true",
          "0",
          "7",
          "-1",
          "2.5",
          "1e400",
          "-1e400",
          "\"\"",
          "\"infinity\"",
          "[]",
          "[null]",
          "{}");

  private final HttpServer server;

  /** Starts the server. Each question mark in {@code fields} becomes a value of any type. */
  public RandomReplies(long seed, String fields) throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", exchange -> answer(exchange, seed, fields));
    server.start();
  }

  public String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  private static void answer(HttpExchange exchange, long seed, String fields) throws IOException {
    String path = exchange.getRequestURI().getPath();
    Random random = new Random((seed << 32) + path.hashCode());
    String filled =
        HOLE.matcher(fields).replaceAll(hole -> VALUES.get(random.nextInt(VALUES.size())));
    String body = "{\"password\":\"" + SECRET + "\"," + filled + "}";
    int status = 200;
    if (path.contains("damaged")) {
      body = body.substring(0, random.nextInt(body.length())) + SECRET;
      status = List.of(200, 200, 401, 502).get(random.nextInt(4));
    }
    try (exchange) {
      byte[] bytes = body.getBytes(UTF_8);
      exchange.getResponseHeaders().add("Connection", "close");
      exchange.sendResponseHeaders(status, bytes.length);
      exchange.getResponseBody().write(bytes);
    }
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
