package io.floatvalve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.URLEncoder;
import java.util.regex.Pattern;

/**
 * Runs a RabbitMQ and a Pulsar for modules that {@code ./check} tests one after the other. For each
 * line of its input, it empties both, and prints the environment variables that name them. It ends
 * with its input.
 */
final class SharedBrokers {
  private static final String NAMESPACE = "persistent/public/default";
  private static final Pattern TOPIC =
      Pattern.compile("\"persistent://public/default/([^_\"][^\"]*)\"");

  private static final String RENEW_VIRTUAL_HOST =
      """
      Host = <<"/">>, User = <<"guest">>, All = <<".*">>,
      ok = rabbit_vhost:delete(Host, User),
      ok = rabbit_vhost:add(Host, User),
      ok = rabbit_auth_backend_internal:set_permissions(User, Host, All, All, All, User).
      """;

  private SharedBrokers() {}

  public static void main(String[] args) throws IOException {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    try (RabbitNode rabbit = RabbitNode.start();
        PulsarNode pulsar = PulsarNode.start()) {
      while (input.readLine() != null) {
        rabbit.eval(RENEW_VIRTUAL_HOST);
        deleteTopics(pulsar.rest(), "/partitioned", "/partitions");
        deleteTopics(pulsar.rest(), "", "");
        System.out.println(
            String.join(
                " ",
                RabbitInstall.ADDRESS + "=" + rabbit.uri(),
                PulsarInstall.ADDRESS + "=" + pulsar.serviceUrl(),
                PulsarInstall.ADMIN_ADDRESS + "=" + pulsar.adminUrl()));
      }
    }
  }

  /** Leaves the broker's own topics, whose names begin with an underscore. */
  private static void deleteTopics(PulsarRest rest, String list, String suffix) {
    TOPIC
        .matcher(rest.send("GET", NAMESPACE + list, ""))
        .results()
        .map(topic -> NAMESPACE + "/" + URLEncoder.encode(topic.group(1), UTF_8) + suffix)
        .forEach(path -> rest.send("DELETE", path + "?force=true", ""));
  }
}
