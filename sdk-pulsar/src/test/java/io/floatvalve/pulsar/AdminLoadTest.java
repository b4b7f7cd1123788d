package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.net.URI;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Counts the requests that a consumer of many topics sends to the admin API. */
@NeedsPulsar
final class AdminLoadTest {
  private static final int TOPICS = 40;

  @Test
  void manyTopics_haveStatistics_fromFewRequestsAndConnections(PulsarNode node) throws Exception {
    String namespace = "public/" + BrokerFixture.topic("admin-load");
    node.rest().createNamespace(namespace);
    for (int i = 0; i < TOPICS; i++) {
      BrokerFixture.send(node, namespace + "/orders-" + i, 0, 1);
    }
    AtomicInteger requests = new AtomicInteger();
    FaultProxy.Tap counter =
        (connection, direction, bytes) -> {
          if (US_ASCII.decode(bytes.duplicate()).toString().startsWith("GET ")) {
            requests.incrementAndGet();
          }
        };
    long began = System.nanoTime();
    try (FaultProxy proxy =
            FaultProxy.to(node.host(), URI.create(node.adminUrl()).getPort()).tap(counter);
        PulsarMessaging messaging =
            BrokerFixture.builder(node.serviceUrl())
                .adminUrl("http://" + proxy.host() + ":" + proxy.port())
                .build()) {
      var unused =
          messaging
              .consumer(Pattern.compile(namespace + "/.*"), Codec.text())
              .subscription("s")
              .pull();

      eventually()
          .until(
              () ->
                  messaging.metrics().stream()
                          .anyMatch(
                              each -> each.name().endsWith("backlog") && each.value() == TOPICS)
                      && requests.get() > 200);

      long sent = requests.get();
      long seconds = 1 + TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - began);
      assertThat(sent).isLessThanOrEqualTo(120 + 8 * seconds);
      assertThat(proxy.connections()).isLessThanOrEqualTo(4);
    }
  }
}
