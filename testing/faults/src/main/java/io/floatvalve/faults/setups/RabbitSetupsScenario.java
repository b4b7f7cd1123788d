package io.floatvalve.faults.setups;

import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Scenario;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.stream.Collectors;

/** A RabbitMQ node with a virtual host, a user and a policy for each episode. */
public final class RabbitSetupsScenario extends Scenario {
  private static final String GUEST =
      Base64.getEncoder().encodeToString("guest:guest".getBytes(StandardCharsets.UTF_8));

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final RabbitNode node = own(RabbitBroker.startManaged()).node();

  public RabbitSetupsScenario() {
    // By default, a channel looks for consumer timeouts only once a minute.
    node.ctl("eval", "application:set_env(rabbit, channel_tick_interval, 500).");
  }

  @Override
  public void runEpisode(String name, Draw draw, Ledger ledger) throws Exception {
    RabbitSetup setup = RabbitSetup.draw(draw, !node.version().startsWith("3."));
    createVirtualHost(name, setup);
    try {
      new RabbitEpisode(node, name, setup, draw, ledger).run();
    } finally {
      request("DELETE", "vhosts/" + name, "");
    }
  }

  /** The user and its password have the name of the virtual host. */
  private synchronized void createVirtualHost(String name, RabbitSetup setup) throws Exception {
    put("vhosts/" + name, Map.of());
    put("users/" + name, Map.of("password", name, "tags", setup.management() ? "management" : ""));
    permit(name, "guest", RabbitSetup.Permissions.ALL);
    permit(name, name, setup.permissions());
    put(
        "policies/" + name + "/orders",
        Map.of("pattern", "^orders", "apply-to", "queues", "definition", setup.policy()));
  }

  private void permit(String host, String user, RabbitSetup.Permissions may) throws Exception {
    put(
        "permissions/" + host + "/" + user,
        Map.of("configure", may.configure, "write", may.write, "read", may.read));
  }

  private void put(String path, Map<String, ?> body) throws Exception {
    try {
      request("PUT", path, json(body));
    } catch (IOException e) { // the server can close a connection that the client wants to reuse
      request("PUT", path, json(body));
    }
  }

  /** No text of a set-up needs escaping. */
  private static String json(Object value) {
    if (value instanceof Map<?, ?> map) {
      return map.entrySet().stream()
          .map(entry -> json(entry.getKey()) + ":" + json(entry.getValue()))
          .collect(Collectors.joining(",", "{", "}"));
    }
    return value instanceof String ? "\"" + value + "\"" : value.toString();
  }

  private void request(String method, String path, String body) throws Exception {
    HttpResponse<String> response =
        http.send(
            HttpRequest.newBuilder(URI.create(node.managementUrl() + "/api/" + path))
                .header("Authorization", "Basic " + GUEST)
                .header("Content-Type", "application/json")
                .timeout(Duration.ofMinutes(1))
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .build(),
            HttpResponse.BodyHandlers.ofString());
    if (response.statusCode() / 100 != 2) {
      throw new IOException(
          "%s %s failed with %d: %s"
              .formatted(method, path, response.statusCode(), response.body()));
    }
  }
}
