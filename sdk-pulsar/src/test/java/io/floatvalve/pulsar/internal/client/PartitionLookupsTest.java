package io.floatvalve.pulsar.internal.client;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Each test begins after the lookups of the topics a, b and c got no answer. */
final class PartitionLookupsTest {
  private final Exception noBroker = new PulsarClientException("Connection refused");
  private final Map<Object, CompletableFuture<List<String>>> requests = new ConcurrentHashMap<>();
  private final PartitionLookups lookups = new PartitionLookups();
  private final PulsarClient client =
      (PulsarClient)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {PulsarClient.class},
              (self, method, arguments) ->
                  requests.computeIfAbsent(arguments[0], topic -> new CompletableFuture<>()));

  private List<CompletableFuture<List<String>>> lookUp(String... topics) {
    return Stream.of(topics).map(topic -> lookups.lookUp(client, topic, false)).toList();
  }

  @BeforeEach
  void beginOutage() {
    lookUp("a", "b", "c");
    requests.values().forEach(each -> each.completeExceptionally(noBroker));
    requests.clear();
  }

  @Test
  void oneTopicAsks_andTheOthersFailWithIt() {
    var results = lookUp("a", "b", "c");

    requests.remove("a").completeExceptionally(noBroker);

    assertThat(results).allMatch(CompletableFuture::isCompletedExceptionally);
    lookUp("b", "c", "a");
    assertThat(requests).containsOnlyKeys("b");
  }

  @Test
  void denialOfOneTopic_letsTheOthersAsk() {
    var results = lookUp("a", "b");

    requests
        .remove("a")
        .completeExceptionally(new PulsarClientException.AuthorizationException("a"));

    assertThat(lookups.isUnanswered("c")).isFalse();
    requests.remove("b").complete(List.of("b"));
    assertThat(results.get(1)).isCompletedWithValue(List.of("b"));
  }

  @Test
  void healthyTopic_neverWaits_andItsAnswerLetsTheOthersAsk() {
    lookUp("a", "b", "healthy");
    assertThat(requests).containsOnlyKeys("a", "healthy");

    requests.remove("healthy").complete(List.of("healthy"));

    assertThat(requests).containsOnlyKeys("a", "b");
  }

  @Test
  void requestThatHangs_doesNotStopTheOthers() {
    lookUp("a", "b");

    eventually().untilAsserted(() -> assertThat(requests).containsOnlyKeys("a", "b"));
  }
}
