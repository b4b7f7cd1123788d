package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.summingInt;

import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/**
 * A private broker with the management API, and what an operator does on it for a {@link
 * ListenerCase}. A queue whose name ends with {@code -parked} or {@code -waiting} gets the
 * dead-letter exchange of that name from a policy.
 */
final class CaseBroker implements AutoCloseable {
  static final String PARKED = "parked";
  static final String WAITING = "waiting";
  static final String PASSWORD = "secret";

  final RabbitNode node = RabbitNode.startManaged();
  final PlainClient client;
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  CaseBroker() throws Exception {
    client = new PlainClient(node);
    for (String exchange : List.of(PARKED, WAITING)) {
      client.channel.exchangeDeclare(exchange, "direct");
      node.eval(
          """
          ok = rabbit_policy:set(<<"/">>, <<"%1$s">>, <<"-%1$s$">>,
            [{<<"dead-letter-exchange">>, <<"%1$s">>}], 0, <<"queues">>, <<"test">>).
          """
              .formatted(exchange));
    }
  }

  /** Each user may configure, write and read what matches its pattern. */
  void addUsers(Map<String, String> patterns) {
    String users =
        patterns.entrySet().stream()
            .map(each -> "{<<\"%s\">>, <<\"%s\">>}".formatted(each.getKey(), each.getValue()))
            .collect(joining(","));
    node.eval(
        """
        [begin
          ok = rabbit_auth_backend_internal:add_user(U, <<"%s">>, <<"test">>),
          ok = rabbit_auth_backend_internal:set_tags(U, [management], <<"test">>),
          ok = rabbit_auth_backend_internal:set_permissions(U, <<"/">>, P, P, P, <<"test">>)
        end || {U, P} <- [%s]].
        """
            .formatted(PASSWORD, users));
  }

  /** RabbitMQ 3 shows the policy of a new queue only with its first statistics. */
  void awaitPolicyOf(String queue) {
    var request =
        HttpRequest.newBuilder(URI.create(node.managementUrl() + "/api/queues/%2F/" + queue))
            .header(
                "Authorization",
                "Basic "
                    + Base64.getEncoder().encodeToString((queue + ":" + PASSWORD).getBytes(UTF_8)))
            .build();
    eventually()
        .until(
            () ->
                http.send(request, BodyHandlers.ofString())
                    .body()
                    .contains("dead-letter-exchange"));
  }

  /** AMQP cannot tell this, and the statistics of the management API are too old. */
  Map<String, Integer> unacknowledgedByUser() throws IOException {
    return lines(
            """
            [[U, " ", integer_to_list(N)] || [{_, U}, {_, N}]
              <- rabbit_channel:info_all([user, messages_unacknowledged])]
            """)
        .stream()
        .map(line -> line.split(" ", 2))
        .collect(groupingBy(line -> line[0], summingInt(line -> Integer.parseInt(line[1]))));
  }

  List<String> queues() throws IOException {
    return lines("[Name || {resource, _, queue, Name} <- rabbit_amqqueue:list_names()]");
  }

  /** The folder of the node is the home of its process. */
  private List<String> lines(String erlangList) throws IOException {
    node.eval(
        """
        ok = file:write_file(os:getenv("HOME") ++ "/answer", lists:join("\\n", %s)).
        """
            .formatted(erlangList));
    return Files.readAllLines(node.folder().resolve("answer"));
  }

  @Override
  public void close() throws IOException {
    try (node) {
      client.close();
    }
  }
}
