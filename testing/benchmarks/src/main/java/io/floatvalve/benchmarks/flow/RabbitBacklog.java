package io.floatvalve.benchmarks.flow;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A queue or stream that amqp-client declares and fills. */
final class RabbitBacklog implements Backlog {
  private static final int CONFIRM_MILLIS = 60_000;

  private final RabbitNode node;
  private final String name;
  private final List<Job> jobs;
  private final Channel channel;
  private @Nullable FaultProxy proxy;

  RabbitBacklog(RabbitNode node, String name, FlowCase flowCase) throws Exception {
    this.node = node;
    this.name = name;
    this.jobs = flowCase.workload().jobs();
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    channel = factory.newConnection().createChannel();
    channel.confirmSelect();
    channel.queueDeclare(name, true, false, false, arguments(flowCase.source()));
  }

  private static Map<String, Object> arguments(Source source) {
    return source == Source.SINGLE_ACTIVE
        ? Map.of("x-queue-type", "quorum", "x-single-active-consumer", true)
        : Map.of("x-queue-type", source.name().toLowerCase(Locale.ROOT));
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public void publish(int from, int to) throws Exception {
    for (int i = from; i < to; i++) {
      Job job = jobs.get(i);
      var properties =
          new AMQP.BasicProperties.Builder()
              .deliveryMode(2)
              .headers(Map.of("x-floatvalve-key", job.keyName()));
      channel.basicPublish("", name, properties.build(), job.payload(i));
    }
    channel.waitForConfirmsOrDie(CONFIRM_MILLIS);
  }

  @Override
  public FaultProxy openProxy() throws IOException {
    proxy = FaultProxy.to(node.host(), node.port());
    return proxy;
  }

  @Override
  public Messaging connect() {
    return RabbitMessaging.create(
        proxy == null ? node.uri() : node.uri().replace(":" + node.port(), ":" + proxy.port()));
  }

  @Override
  public void close() throws IOException {
    if (proxy != null) {
      proxy.close();
    }
    try {
      channel.queueDelete(name);
      channel.queueDelete(name + ".retry");
    } finally {
      channel.getConnection().abort();
    }
  }
}
