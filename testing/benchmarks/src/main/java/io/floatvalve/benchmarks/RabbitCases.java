package io.floatvalve.benchmarks;

import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParentCommand;

/** Measures cases in which RabbitMQ's Java client can be faster than Floatvalve. */
@Command(
    name = "rabbit-cases",
    description = "Measures cases in which RabbitMQ's Java client once performed better.",
    mixinStandardHelpOptions = true)
final class RabbitCases {
  private static final Duration HALF_ROUND_TRIP = Duration.ofMillis(10);

  @ParentCommand private Main main = new Main();
  private int queues;

  @Command(
      description =
          "Publishes to a classic queue at 20 ms round-trip time, with fixed and adaptive limits.")
  int distant(@Option(names = "--fixed", defaultValue = "1000,300,3000", split = ",") int[] fixed)
      throws Exception {
    try (RabbitNode node = RabbitNode.start();
        FaultProxy proxy = FaultProxy.to(node.host(), node.port());
        Client emptier = new PlainRabbit(node.uri())) {
      for (Direction each : Direction.values()) {
        proxy.delay(each, HALF_ROUND_TRIP);
      }
      String uri = node.uri().replace(":" + node.port(), ":" + proxy.port());
      try (RabbitMessaging messaging = RabbitMessaging.create(uri)) {
        Comparison<Client> comparison =
            new Comparison<Client>("window " + fixed[0], new PlainRabbit(uri, fixed[0]));
        for (int i = 1; i < fixed.length; i++) {
          comparison.add("window " + fixed[i], new PlainRabbit(uri, fixed[i]));
        }
        comparison.add("adaptive", new FloatvalveClient(messaging));
        comparison.measureClients(
            main.rounds(),
            client -> {
              String queue = "distant-" + queues++;
              messaging.declare(RabbitQueue.classic(queue));
              Progress published = new Progress(main.messages(), 0);
              client.publish(queue, new byte[100], published);
              emptier.consume(queue, new Progress(main.messages(), 0));
              return published;
            });
        comparison.print("Publishing to a classic queue at 20 ms round-trip time");
      }
    }
    return 0;
  }

  @Command(description = "Measures many publishers and consumers in one process.")
  int many(@Option(names = "--count", defaultValue = "2000") int count) throws Exception {
    try (RabbitNode node = RabbitNode.start();
        RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      new ManyClients(messaging, name -> messaging.declare(RabbitQueue.classic(name)), count, 100)
          .run("RabbitMQ");
    }
    return 0;
  }
}
