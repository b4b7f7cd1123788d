package io.floatvalve.faults.load;

import static io.floatvalve.faults.broker.Broker.SUBSCRIPTION;
import static io.floatvalve.faults.broker.PulsarBroker.PRODUCE_AND_CONSUME;

import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;

/** The {@link LoadSetup} on Pulsar. */
public final class PulsarLoadSetup extends LoadSetup {
  static final String NAMESPACE = "public/default";

  static final String RETRY = SOURCE + "-" + SUBSCRIPTION + "-RETRY";

  /** The role of the publishers and consumers. */
  static final String ROLE = "application";

  private final PulsarBroker broker;
  private volatile Duration tokenValidity = PulsarBroker.TOKEN_VALIDITY;

  /**
   * With {@code brokerDuplicates}, which is Pulsar's default, a busy broker can send a message
   * twice.
   */
  public PulsarLoadSetup(boolean brokerDuplicates) {
    broker =
        PulsarBroker.startWithTokens(
            1, brokerDuplicates ? List.of(PulsarNode.DEFAULT_DISPATCH) : List.of());
    proxies.add(broker.node.openProxy());
    broker.retainEverything(NAMESPACE);
    grantPermissions();
  }

  @Override
  void createQueues(EpisodeSettings settings) {
    topics().forEach(broker.rest::deleteTopic);
    broker.createTopic(SOURCE, 0);
  }

  @Override
  HostileClient connectHostileClient() throws PulsarClientException {
    return new PulsarHostileClient(broker.connectPlainly());
  }

  @Override
  String address() {
    return PulsarBroker.address(proxies.get(0));
  }

  void grantPermissions() {
    broker.setPolicy(NAMESPACE, "permissions/" + ROLE, PRODUCE_AND_CONSUME);
  }

  @Override
  Messaging connect(Consumer<Event> listener) {
    return PulsarBroker.through(address())
        .token(() -> PulsarTokens.issue(ROLE, tokenValidity))
        .onEvent(listener)
        .build();
  }

  /**
   * Sets how long the next tokens are valid. {@link Messaging} uses a new token for each
   * connection.
   */
  void setTokenValidity(Duration validity) {
    tokenValidity = validity;
  }

  @Override
  List<Fault> faults(Timeline timeline, Random random) {
    return new PulsarFaults(this, timeline, random).all();
  }

  @Override
  PulsarBroker broker() {
    return broker;
  }

  /** Returns the names without their namespace. */
  List<String> topics() {
    return broker.topics(NAMESPACE).stream()
        .map(name -> name.substring(name.lastIndexOf('/') + 1))
        .toList();
  }

  @Override
  void readQueues(Timeline timeline) throws PulsarClientException {
    try (PulsarClient client = broker.connectPlainly()) {
      for (String topic : topics()) {
        boolean dead = topic.equals(DEAD_LETTERS);
        var place = dead ? Timeline.Place.DEAD_LETTERS : Timeline.Place.QUEUE;
        if (!broker.drain(client, topic, timeline.finder(place))) {
          System.out.println("the broker has not delivered all messages of the topic " + topic);
        }
      }
    }
  }
}
