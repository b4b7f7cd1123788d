package shop;

import static java.nio.charset.StandardCharsets.UTF_8;
import static shop.CaseListener.BAD;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import shop.ListenerCase.DeadLetters;
import shop.ListenerCase.QueueKind;

/** The queues of one run of a {@link ListenerCase}, which a plain client fills and reads. */
final class CaseQueues {
  static final List<String> GOOD = List.of("first", "second", "third", "fourth");

  /** Its end selects one of the policies of {@link CaseBroker}. */
  final String name;

  private final ListenerCase row;
  private final CaseBroker broker;
  private final Channel channel;

  CaseQueues(ListenerCase row, CaseBroker broker) {
    this.row = row;
    this.broker = broker;
    channel = broker.client.channel;
    name = "q" + UUID.randomUUID() + (row.hasPolicy() ? "-" + deadLetterExchange() : "");
  }

  private String deadLetterExchange() {
    return row.hasLoop() ? CaseBroker.WAITING : CaseBroker.PARKED;
  }

  /** The queue that gets the dead letters of the broker, if there are any. */
  private String target() {
    return name + "." + deadLetterExchange();
  }

  void declare() throws IOException {
    Map<String, Object> arguments = new HashMap<>(row.queue().arguments);
    if (row.isQuorum() && !broker.node.isAtLeast("4.0")) {
      arguments.put("x-delivery-limit", 20); // the default of RabbitMQ 4
    }
    if (row.has(DeadLetters.BY_ARGUMENT, DeadLetters.LOOP_BY_ARGUMENT)) {
      arguments.put("x-dead-letter-exchange", deadLetterExchange());
    }
    channel.queueDeclare(name, true, false, row.has(QueueKind.AUTO_DELETE), arguments);
    if (!row.has(DeadLetters.NONE)) {
      Map<String, Object> back = Map.of("x-message-ttl", 1, "x-dead-letter-exchange", "");
      channel.queueDeclare(target(), true, false, false, row.hasLoop() ? back : Map.of());
      channel.queueBind(target(), deadLetterExchange(), name);
    }
  }

  void awaitPolicy() {
    if (row.hasPolicy() && !row.hasUnseenPolicy()) {
      broker.awaitPolicyOf(name);
    }
  }

  /** Puts the bad message behind the first good one. The caller waits for the confirms. */
  void fill() throws IOException {
    List<String> ids = new ArrayList<>(GOOD);
    ids.add(1, BAD);
    for (String id : ids) {
      var properties = PlainClient.text().messageId(id).headers(Map.of("tenant", "acme"));
      String amount = id.equals(BAD) && row.isUnconvertible() ? "seven" : "7";
      channel.basicPublish("", name, properties.build(), amount.getBytes(UTF_8));
    }
  }

  /** Returns how many messages the listener has yet to get. */
  long ready() throws IOException {
    return channel.messageCount(name) + (row.hasLoop() ? channel.messageCount(target()) : 0);
  }

  /**
   * Waits until an empty queue has applied the rejections that it has got. Unlike a count, {@code
   * basic.get} passes through the log of a quorum queue.
   */
  void awaitRejections() throws IOException {
    GetResponse early = channel.basicGet(name, false);
    if (early != null) {
      channel.basicNack(early.getEnvelope().getDeliveryTag(), false, true);
    }
  }

  /**
   * Empties these queues, and any other whose name begins like theirs. Returns the IDs that were in
   * each, by a name such as {@code QUEUE.dead}.
   */
  Map<String, List<String>> takeAll(List<String> queuesOfBroker) throws IOException {
    Map<String, List<String>> found = new TreeMap<>();
    for (String queue : among(queuesOfBroker)) {
      List<String> ids = new ArrayList<>();
      for (GetResponse each = channel.basicGet(queue, true);
          each != null;
          each = channel.basicGet(queue, true)) {
        ids.add(each.getProps().getMessageId());
      }
      if (!ids.isEmpty() || !(queue.equals(name) || queue.equals(target()))) {
        found.put(queue.replace(name, "QUEUE"), ids);
      }
    }
    return found;
  }

  void delete(List<String> queuesOfBroker) throws IOException {
    for (String queue : among(queuesOfBroker)) {
      channel.queueDelete(queue);
    }
  }

  private List<String> among(List<String> queuesOfBroker) {
    return queuesOfBroker.stream().filter(each -> each.startsWith(name)).toList();
  }
}
