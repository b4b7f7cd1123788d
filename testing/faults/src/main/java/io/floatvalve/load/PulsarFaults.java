package io.floatvalve.load;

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
 * The {@link Fault}s of an {@link Episode} with Pulsar: failures of the network and the broker, and
 * commands of an operator.
 */
final class PulsarFaults {
  private static final String NAMESPACE = "namespaces/" + PulsarTestBroker.NAMESPACE;

  /**
   * The cursor is reset to a position this long before the publish time of the oldest unfinished
   * message.
   */
  private static final int RESET_MILLIS = 1_000;

  private static final int LOW_LIMIT = 50; // messages, or messages per second

  private final PulsarTestBroker broker;
  private final PulsarNode node;
  private final FaultProxy proxy;
  private final MessageRecords records;
  private final Random random;

  PulsarFaults(
      PulsarTestBroker broker,
      PulsarNode node,
      FaultProxy proxy,
      MessageRecords records,
      Random random) {
    this.broker = broker;
    this.node = node;
    this.proxy = proxy;
    this.records = records;
    this.random = random;
  }

  List<Fault> all() {
    return List.of(
        new Fault("connection reset", true, () -> proxy.cut(FaultProxy.Cut.RESET)),
        new Fault("connection closed", true, () -> proxy.cut(FaultProxy.Cut.END)),
        new Fault("broker silent", true, this::pauseBroker),
        new Fault("broker killed", true, this::killBroker),
        new Fault("broker restarted", true, node::restart),
        new Fault("topic unloaded", true, () -> node.rest().unloadTopic(TestBroker.SOURCE)),
        new Fault("all topics unloaded", true, this::unloadAllTopics),
        new Fault("cursor reset", true, this::resetCursor),
        new Fault("retry topic deleted", true, () -> deleteTopic(PulsarTestBroker.RETRY)),
        new Fault("dead-letter topic deleted", true, () -> deleteTopic(TestBroker.DEAD_LETTERS)),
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
    int now = records.now();
    // If the new position were after an unfinished message, the broker would skip the message.
    int position = Math.min(now, records.oldestUnfinished()) - RESET_MILLIS;
    long time = clock - (now - position);
    node.rest()
        .send(
            "POST",
            "persistent/%s/%s/subscription/%s/resetcursor/%d"
                .formatted(
                    PulsarTestBroker.NAMESPACE, TestBroker.SOURCE, TestBroker.SUBSCRIPTION, time),
            "");
    records.recordCursorReset(position, now);
  }

  /**
   * Reads and records the messages of a topic, and then deletes the topic. Meanwhile, the clients
   * cannot connect, so that no new message arrives.
   */
  private void deleteTopic(String topic) throws IOException {
    var place =
        topic.equals(TestBroker.DEAD_LETTERS)
            ? MessageRecords.Place.DEAD_LETTERS
            : MessageRecords.Place.DELETED;
    proxy.refuse();
    try (PulsarClient client = broker.connectDirectly()) {
      boolean exists = broker.topics().contains(topic);
      proxy.cut(FaultProxy.Cut.RESET);
      if (exists && broker.read(client, topic, place, records)) {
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
    PulsarLimits limits = node.rest().namespaceLimits(PulsarTestBroker.NAMESPACE);
    limits.setPublishRate(Rate.ofMessages(LOW_LIMIT));
    sleepForAMoment();
    limits.removeAll();
  }

  private void limitConsuming() throws InterruptedException {
    PulsarLimits limits = node.rest().namespaceLimits(PulsarTestBroker.NAMESPACE);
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
    node.rest().send("DELETE", PulsarTestBroker.permissions(PulsarTestBroker.ROLE), "");
    proxy.cut(FaultProxy.Cut.END);
    sleepForAMoment();
    broker.grantPermissions(PulsarTestBroker.ROLE);
  }

  /**
   * Closes all connections while the application has only expired tokens, so that it cannot connect
   * again.
   */
  private void expireToken() throws InterruptedException {
    broker.setTokenValidity(Duration.ofHours(-1));
    proxy.cut(FaultProxy.Cut.END);
    sleepForAMoment();
    broker.setTokenValidity(PulsarTestBroker.TOKEN_VALIDITY);
  }
}
