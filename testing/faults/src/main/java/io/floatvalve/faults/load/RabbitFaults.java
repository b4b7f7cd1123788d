package io.floatvalve.faults.load;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Connection;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * The {@link Fault}s of a {@link LoadEpisode} with RabbitMQ: failures of the network and the
 * broker, and commands of an operator.
 */
final class RabbitFaults {
  private static final int EXPIRES_MILLIS = 1_000;
  private static final String USERS = "rabbit_auth_backend_internal";

  private final RabbitLoadSetup setup;
  private final List<RabbitNode> nodes;
  private final List<FaultProxy> proxies;
  private final Timeline timeline;
  private final Random random;
  private int passwords;

  RabbitFaults(RabbitLoadSetup setup, Timeline timeline, Random random) {

    this.setup = setup;
    this.nodes = setup.broker().nodes();
    this.proxies = setup.proxies;
    this.timeline = timeline;
    this.random = random;
  }

  List<Fault> all() {
    return List.of(
        new Fault("connection reset", true, () -> setup.cut(FaultProxy.Cut.RESET)),
        new Fault("connection closed", true, () -> setup.cut(FaultProxy.Cut.END)),
        new Fault("broker silent", true, this::stallConnections),
        new Fault("broker killed", true, this::killBroker),
        new Fault("broker restarted", true, () -> anyNode().restart()),
        new Fault("broker paused", true, this::pauseBroker),
        new Fault("memory alarm", false, this::raiseMemoryAlarm),
        new Fault("source queue full", false, () -> simulateFullQueue(LoadSetup.SOURCE)),
        new Fault("retry queue full", false, () -> simulateFullQueue(RabbitLoadSetup.RETRY)),
        new Fault("dead-letter queue full", false, () -> simulateFullQueue(LoadSetup.DEAD_LETTERS)),
        new Fault("retry queue deleted", false, () -> deleteQueue(RabbitLoadSetup.RETRY)),
        new Fault("dead-letter queue deleted", false, () -> deleteQueue(LoadSetup.DEAD_LETTERS)),
        new Fault("retry queue expired", true, () -> expireQueue(RabbitLoadSetup.RETRY)),
        new Fault("connections closed by an operator", true, this::closeConnections),
        new Fault(
            "too many connections", true, () -> limitConnectionsOrChannels("max-connections")),
        new Fault("too many channels", true, () -> limitConnectionsOrChannels("max-channels")),
        new Fault("permissions removed", true, this::removePermissions),
        new Fault("password changed", true, this::changePassword));
  }

  private RabbitNode anyNode() {
    return nodes.get(random.nextInt(nodes.size()));
  }

  /**
   * Calls an Erlang function of the broker. This is much faster than the command of {@code
   * rabbitmqctl} that calls the same function.
   */
  private void callErlang(String module, String function, String... arguments) {
    List<String> all = new ArrayList<>(List.of(arguments));
    all.add("guest"); // the user who runs the command
    nodes.get(0).callErlang(module, function, all.toArray(String[]::new));
  }

  private void setPolicy(String queue, String definition) {
    String pattern = "^" + queue + "$";
    callErlang("rabbit_policy", "parse_set", "/", "fault", pattern, definition, "0", "queues");
  }

  private void clearPolicy() {
    callErlang("rabbit_policy", "delete", "/", "fault");
  }

  private void setPermissions(String pattern) {
    callErlang(USERS, "set_permissions", RabbitLoadSetup.USER, "/", pattern, pattern, pattern);
  }

  private void sleepForAMoment() throws InterruptedException {
    Thread.sleep(500 + random.nextInt(4_000));
  }

  /** Delays all data between the clients and the broker for some time. */
  private void stallConnections() throws InterruptedException {
    proxies.forEach(FaultProxy::stall);
    Thread.sleep(random.nextInt(4) == 0 ? 50_000 : 500 + random.nextInt(4_000));
    proxies.forEach(FaultProxy::unstall);
  }

  private void killBroker() {
    RabbitNode node = anyNode();
    node.syncDeclarations();
    node.kill();
    node.restart();
  }

  private void pauseBroker() throws InterruptedException {
    RabbitNode node = anyNode();
    node.pause();
    sleepForAMoment();
    node.resume();
  }

  private void raiseMemoryAlarm() throws InterruptedException {
    nodes.get(0).setMemoryAlarm(true);
    sleepForAMoment();
    nodes.get(0).setMemoryAlarm(false);
  }

  /** Sets the length limit of a queue to 0, so that it refuses all messages for some time. */
  private void simulateFullQueue(String queue) throws InterruptedException {
    setPolicy(queue, "{\"max-length\":0}");
    sleepForAMoment();
    clearPolicy();
  }

  /**
   * Removes and records the ready messages of a queue, and then deletes the queue. A classic queue
   * is deleted only if it is still empty. RabbitMQ cannot check this for quorum queues, so it can
   * delete messages that have just arrived.
   */
  private void deleteQueue(String queue) throws Exception {
    try (Connection connection = RabbitBroker.connectPlainly(nodes.get(0))) {
      boolean deleted = false;
      while (!deleted && readQueue(connection, queue)) {
        int from = timeline.now();
        deleted = deleteIfPossible(connection, queue);
        if (deleted) {
          timeline
              .faults()
              .recordQueueDeletion(queue.equals(LoadSetup.DEAD_LETTERS), from, timeline.now());
        }
      }
    }
  }

  private boolean deleteIfPossible(Connection connection, String queue) throws IOException {
    boolean onlyIfEmpty = !setup.hasQuorumQueues();
    try {
      connection.createChannel().queueDelete(queue, false, onlyIfEmpty);
      return true;
    } catch (IOException e) {
      if (onlyIfEmpty && RabbitBroker.replyCode(e) == AMQP.PRECONDITION_FAILED) {
        return false;
      }
      throw e;
    }
  }

  private boolean readQueue(Connection connection, String queue) throws IOException {
    var place =
        queue.equals(LoadSetup.DEAD_LETTERS) ? Timeline.Place.DEAD_LETTERS : Timeline.Place.DELETED;
    return RabbitBroker.takeReady(connection, queue, timeline.finder(place));
  }

  /**
   * Records the messages of a queue and lets the queue expire. Meanwhile, no client can connect, so
   * that no message arrives.
   */
  private void expireQueue(String queue) throws Exception {
    proxies.forEach(FaultProxy::refuse);
    setup.cut(FaultProxy.Cut.RESET);
    try (Connection connection = RabbitBroker.connectPlainly(nodes.get(0))) {
      setPolicy(queue, "{\"expires\":" + EXPIRES_MILLIS + "}");
      while (readQueue(connection, queue)) {
        Thread.sleep(2 * EXPIRES_MILLIS); // Each read restarts the time until the queue expires.
      }
      clearPolicy();
    } finally {
      for (FaultProxy proxy : proxies) {
        proxy.accept();
      }
    }
  }

  private void closeConnections() {
    nodes
        .get(0)
        .callErlang(
            "rabbit_networking", "close_all_user_connections", RabbitLoadSetup.USER, "maintenance");
  }

  /**
   * Closes all connections, and allows the clients only one connection or channel for some time.
   *
   * @param limit {@code max-connections} or {@code max-channels}
   */
  private void limitConnectionsOrChannels(String limit) throws InterruptedException {
    callErlang(USERS, "set_user_limits", RabbitLoadSetup.USER, "{\"" + limit + "\":1}");
    closeConnections();
    sleepForAMoment();
    callErlang(USERS, "clear_user_limits", RabbitLoadSetup.USER, limit);
  }

  /**
   * Removes the permissions of the clients. Also closes their connections, because the broker
   * seldom checks the permissions of open channels.
   */
  private void removePermissions() throws InterruptedException {
    if (random.nextBoolean()) {
      // A user without permissions cannot connect.
      callErlang(USERS, "clear_permissions", RabbitLoadSetup.USER, "/");
    } else {
      // With this pattern, the user can connect, but cannot use any queue.
      setPermissions("^$");
    }
    closeConnections();
    sleepForAMoment();
    setPermissions(".*");
  }

  /** Changes the password at the broker, and some time later in the application. */
  private void changePassword() throws InterruptedException {
    String next = "changed" + ++passwords;
    callErlang(USERS, "change_password", RabbitLoadSetup.USER, next);
    closeConnections();
    sleepForAMoment();
    setup.usePassword(next);
  }
}
