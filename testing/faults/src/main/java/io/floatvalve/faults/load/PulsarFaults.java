package io.floatvalve.faults.load;

import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarLimits;
import io.floatvalve.testkit.PulsarLimits.Rate;
import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.apache.pulsar.client.api.PulsarClient;

/**
 * The {@link Fault}s of a {@link LoadEpisode} with Pulsar: failures of the network and the broker,
 * and commands of an operator.
 */
final class PulsarFaults {
  private static final String NAMESPACE = "namespaces/" + PulsarLoadSetup.NAMESPACE;

  /**
   * The cursor is reset to a position this long before the publish time of the oldest unfinished
   * message.
   */
  private static final int RESET_MILLIS = 1_000;

  private static final int LOW_LIMIT = 50; // messages, or messages per second

  private final PulsarLoadSetup setup;
  private final PulsarNode node;
  private final FaultProxy proxy;
  private final Timeline timeline;
  private final Random random;

  PulsarFaults(PulsarLoadSetup setup, Timeline timeline, Random random) {

    this.setup = setup;
    this.node = setup.broker().node;
    this.proxy = setup.proxies.get(0);
    this.timeline = timeline;
    this.random = random;
  }

  List<Fault> all() {
    return List.of(
        new Fault("connection reset", true, () -> proxy.cut(FaultProxy.Cut.RESET)),
        new Fault("connection closed", true, () -> proxy.cut(FaultProxy.Cut.END)),
        new Fault("broker silent", true, this::pauseBroker),
        new Fault("broker killed", true, this::killBroker),
        new Fault("broker restarted", true, node::restart),
        new Fault("topic unloaded", true, () -> node.rest().unloadTopic(LoadSetup.SOURCE)),
        new Fault("all topics unloaded", true, this::unloadAllTopics),
        new Fault("cursor reset", true, this::resetCursor),
        new Fault("retry topic deleted", true, () -> deleteTopic(PulsarLoadSetup.RETRY)),
        new Fault("dead-letter topic deleted", true, () -> deleteTopic(LoadSetup.DEAD_LETTERS)),
        new Fault("backlog quota exceeded", true, this::limitBacklog),
        new Fault("publishing limited", false, this::limitPublishing),
        new Fault("consuming limited", false, this::limitConsuming),
        new Fault("permissions removed", true, this::removePermissions),
        new Fault("token expired", true, this::expireToken));
  }

  private void sleepForAMoment() throws InterruptedException {
    Thread.sleep(500 + random.nextInt(4_000));
  }

  private void killBroker() {
    node.kill();
    node.restart();
  }

  private void pauseBroker() throws InterruptedException {
    node.pause();
    Thread.sleep(random.nextInt(4) == 0 ? 50_000 : 500 + random.nextInt(4_000));
    node.resume();
  }

  private void unloadAllTopics() {
    node.rest().send("PUT", NAMESPACE + "/unload", "");
  }

  private void resetCursor() {
    long clock = System.currentTimeMillis();
    int now = timeline.now();
    // If the new position were after an unfinished message, the broker would skip the message.
    int position = Math.min(now, timeline.oldestUnfinished()) - RESET_MILLIS;
    long time = clock - (now - position);
    node.rest()
        .send(
            "POST",
            "persistent/%s/%s/subscription/%s/resetcursor/%d"
                .formatted(PulsarLoadSetup.NAMESPACE, LoadSetup.SOURCE, Broker.SUBSCRIPTION, time),
            "");
    timeline.faults().recordCursorReset(position, now);
  }

  /**
   * Reads and records the messages of a topic, and then deletes the topic. Meanwhile, the clients
   * cannot connect, so that no new message arrives.
   */
  private void deleteTopic(String topic) throws IOException {
    var place =
        topic.equals(LoadSetup.DEAD_LETTERS) ? Timeline.Place.DEAD_LETTERS : Timeline.Place.DELETED;
    proxy.refuse();
    try (PulsarClient client = setup.broker().connectPlainly()) {
      boolean exists = setup.topics().contains(topic);
      proxy.cut(FaultProxy.Cut.RESET);
      if (exists && setup.broker().drain(client, topic, timeline.finder(place))) {
        node.rest().deleteTopic(topic);
      }
    } finally {
      proxy.accept();
    }
  }

  /**
   * Sets a backlog quota of one byte. The broker then disconnects the producers of all topics with
   * a backlog, and refuses new ones.
   */
  private void limitBacklog() throws InterruptedException {
    String quota = NAMESPACE + "/backlogQuota";
    node.rest().send("POST", quota, "{\"limitSize\":1,\"policy\":\"producer_exception\"}");
    sleepForAMoment();
    node.rest().send("DELETE", quota, "");
  }

  private void limitPublishing() throws InterruptedException {
    PulsarLimits limits = node.rest().namespaceLimits(PulsarLoadSetup.NAMESPACE);
    limits.setPublishRate(Rate.ofMessages(LOW_LIMIT));
    sleepForAMoment();
    limits.removeAll();
  }

  private void limitConsuming() throws InterruptedException {
    PulsarLimits limits = node.rest().namespaceLimits(PulsarLoadSetup.NAMESPACE);
    limits.setDispatchRate(Rate.ofMessages(LOW_LIMIT));
    limits.setMaxUnackedMessagesPerConsumer(LOW_LIMIT);
    sleepForAMoment();
    limits.removeAll();
  }

  /**
   * Removes the permissions of the clients and closes their connections, because the broker checks
   * permissions only when a client connects.
   */
  private void removePermissions() throws InterruptedException {
    node.rest().send("DELETE", NAMESPACE + "/permissions/" + PulsarLoadSetup.ROLE, "");
    proxy.cut(FaultProxy.Cut.END);
    sleepForAMoment();
    setup.grantPermissions();
  }

  /**
   * Closes all connections while the application has only expired tokens, so that it cannot connect
   * again.
   */
  private void expireToken() throws InterruptedException {
    setup.setTokenValidity(Duration.ofHours(-1));
    proxy.cut(FaultProxy.Cut.END);
    sleepForAMoment();
    setup.setTokenValidity(PulsarBroker.TOKEN_VALIDITY);
  }
}
