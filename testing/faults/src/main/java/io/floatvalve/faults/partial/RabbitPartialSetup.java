package io.floatvalve.faults.partial;

import static io.floatvalve.faults.broker.RabbitBroker.connectPlainly;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.faults.broker.RabbitBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.partial.RabbitPartialScenario.Failure;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.faults.run.Waiting;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;

/** The queues of a service on a cluster, and the nodes on which they were created. */
final class RabbitPartialSetup implements PartialSetup<RabbitMessaging>, AutoCloseable {
  /** The broker needs a minute to refuse the declaration of a queue whose node is down. */
  private static final Duration LONGER_THAN_A_REFUSAL = Duration.ofSeconds(70);

  private enum Type {
    CLASSIC,
    QUORUM,
    TEMPORARY
  }

  private enum Node {
    FAILING,
    HEALTHY
  }

  private record Queue(Part part, Type type, Node home, RabbitQueue declaration) {}

  private final RabbitNode failing;
  private final List<RabbitNode> others;
  private final Runnable advanceRound;
  private final Ledger ledger;
  private final Failure failure;
  private final Node firstAddress;
  private final Node earlierAddress;
  private final boolean declares;
  private final boolean deadLetters;
  private final List<Queue> queues = new ArrayList<>();
  private final Connection plain;
  private final Map<Part, Channel> channels = new ConcurrentHashMap<>();

  RabbitPartialSetup(
      String name,
      RabbitNode failing,
      List<RabbitNode> others,
      Runnable advanceRound,
      Draw draw,
      Ledger ledger)
      throws IOException, TimeoutException {
    this.failing = failing;
    this.others = others;
    this.advanceRound = advanceRound;
    this.ledger = ledger;
    failure = Failure.draw(draw);
    firstAddress = draw.oneOf("first address", List.of(Node.FAILING, Node.HEALTHY, Node.HEALTHY));
    earlierAddress = draw.oneOf("failure queues created on", List.of(Node.values()));
    declares = draw.chance("declares", 0.7);
    deadLetters = draw.chance("dead letters", 0.3);
    int count = draw.oneOf("queues", List.of(1, 2));
    for (int i = 0; i < count; i++) {
      // The first queue is durable, so that each episode has messages that must not be lost.
      Type type = draw.oneOf("queue", List.of(Type.values()).subList(0, i == 0 ? 2 : 3));
      Node home =
          type == Type.TEMPORARY ? firstAddress : draw.oneOf("created on", List.of(Node.values()));
      queues.add(queue(name + "-" + i, type, home));
    }
    if (draw.chance("a further classic queue on the failing node", 0.4)) {
      Queue further = queue(name + "-" + count, Type.CLASSIC, Node.FAILING);
      queues.add(draw.random().nextInt(count + 1), further);
    }
    plain = connectPlainly(others.get(1));
  }

  private Queue queue(String name, Type type, Node home) {
    // A drained node keeps its classic queues running. A partitioned one keeps its clients.
    boolean down = type == Type.CLASSIC && home == Node.FAILING && failure != Failure.DRAINED;
    boolean cutOff = failure == Failure.PARTITIONED && firstAddress == Node.FAILING;
    var storage = type == Type.TEMPORARY ? Part.Storage.TEMPORARY : Part.Storage.DURABLE;
    RabbitQueue declaration =
        switch (type) {
          case CLASSIC -> RabbitQueue.classic(name);
          case QUORUM -> RabbitQueue.quorum(name);
          case TEMPORARY -> RabbitQueue.temporary(name).bind(name, "");
        };
    return new Queue(new Part(name, !down && !cutOff, storage), type, home, declaration);
  }

  @Override
  public List<List<Part>> consumers() {
    return queues.stream().map(queue -> List.of(queue.part())).toList();
  }

  /** A queue lives on the node of the connection that has created it, or has its leader there. */
  @Override
  public void prepare() throws IOException, TimeoutException, InterruptedException {
    for (Queue queue : queues) {
      String name = queue.part().name();
      try (Connection creator = connectPlainly(node(queue.home()))) {
        if (queue.type() == Type.TEMPORARY) {
          creator.createChannel().exchangeDeclare(name, "fanout", true);
        } else {
          String type = queue.type() == Type.QUORUM ? "quorum" : "classic";
          creator
              .createChannel()
              .queueDeclare(name, true, false, false, Map.of("x-queue-type", type));
          createFailureQueues(queue.part());
        }
      }
      Channel channel = plain.createChannel();
      channel.confirmSelect();
      channels.put(queue.part(), channel);
    }
  }

  private void createFailureQueues(Part part) throws InterruptedException {
    try (RabbitMessaging earlier = RabbitMessaging.create(node(earlierAddress).uri())) {
      consumer(earlier, List.of(part)).start(delivery -> {});
      // On a busy machine, start() can return before the consumer has created them.
      if (!Waiting.until(() -> exists(part.name() + ".retry"), Duration.ofMinutes(1))) {
        ledger.violation("the retry queue of " + part + " was not created: " + earlier.health());
      }
    }
  }

  private boolean exists(String queue) {
    try (Channel channel = plain.createChannel()) {
      return channel.queueDeclarePassive(queue) != null;
    } catch (IOException | TimeoutException e) {
      return false;
    }
  }

  @Override
  public RabbitMessaging connect() {
    Node second = firstAddress == Node.FAILING ? Node.HEALTHY : Node.FAILING;
    return RabbitMessaging.builder()
        .uri(node(firstAddress).uri(), node(second).uri(), others.get(1).uri())
        .build();
  }

  @Override
  public void declare(RabbitMessaging service, Part part) {
    if (declares || isTemporary(part)) {
      service.declare(declaration(part));
    }
  }

  @Override
  public PublisherBuilder<byte[]> publisher(RabbitMessaging service, Part part) {
    return isTemporary(part)
        ? service.broadcastPublisher(part.name(), "", Codec.bytes())
        : service.publisher(part.name());
  }

  @Override
  public ConsumerBuilder<byte[]> consumer(RabbitMessaging service, List<Part> parts) {
    Part part = parts.get(0);
    ConsumerBuilder<byte[]> builder = service.consumer(declaration(part).name());
    return deadLetters && !isTemporary(part) ? builder.deadLetter(part.name() + ".dead") : builder;
  }

  /** One thread publishes to each part, so it can wait for the confirm. */
  @Override
  public CompletableFuture<Boolean> publishPlainly(Part part, int number) {
    Channel channel = Objects.requireNonNull(channels.get(part));
    var properties = RabbitBroker.properties(number).build();
    try {
      String exchange = isTemporary(part) ? part.name() : "";
      channel.basicPublish(exchange, part.name(), properties, Messages.payload(number));
      return CompletableFuture.completedFuture(channel.waitForConfirms(5_000));
    } catch (IOException | TimeoutException | InterruptedException e) {
      return CompletableFuture.completedFuture(false);
    }
  }

  @Override
  public Duration fail() {
    advanceRound.run();
    return failure == Failure.KILLED ? LONGER_THAN_A_REFUSAL : Duration.ZERO;
  }

  @Override
  public void repair() {
    advanceRound.run();
  }

  /** Deletes the queues, because they would slow down the next round. */
  @Override
  public void readRest() throws IOException {
    Channel channel = plain.createChannel();
    for (Queue queue : queues) {
      for (String suffix : List.of("", ".retry", ".dead")) {
        String name = queue.part().name() + suffix;
        if (exists(name)) {
          RabbitBroker.takeReady(
              plain,
              name,
              (payload, headers) -> ledger.found("the queue" + suffix, payload, headers));
          channel.queueDelete(name);
        }
      }
    }
  }

  private static boolean isTemporary(Part part) {
    return part.storage() == Part.Storage.TEMPORARY;
  }

  private RabbitQueue declaration(Part part) {
    return queues.stream()
        .filter(queue -> queue.part().equals(part))
        .findAny()
        .orElseThrow()
        .declaration();
  }

  private RabbitNode node(Node which) {
    return which == Node.FAILING ? failing : others.get(0);
  }

  @Override
  public void close() {
    plain.abort(10_000);
  }
}
