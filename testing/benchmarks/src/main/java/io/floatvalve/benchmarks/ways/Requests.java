package io.floatvalve.benchmarks.ways;

import io.floatvalve.Codec;
import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.library.Payloads;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.IOException;
import java.net.URI;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;

/** The runs that send requests. Both callers get their replies from the same kind of service. */
record Requests(Callers callers) {
  Progress withFloatvalve(Trial trial) throws Exception {
    startReplying(trial);
    RabbitMessaging rabbit = (RabbitMessaging) trial.connect();
    var requester =
        trial.closeLater(rabbit.requester(trial.queue, Codec.bytes(), Codec.bytes()).open());
    return measure(trial, requester::request);
  }

  Progress withTemplate(Trial trial) throws Exception {
    startReplying(trial);
    var connections = new CachingConnectionFactory(URI.create(trial.address.url()));
    trial.closeLater(connections::destroy);
    RabbitTemplate template = new RabbitTemplate(connections);
    trial.closeLater(template::stop);
    return measure(trial, request -> ask(template, trial.queue, request));
  }

  /** With many threads, the template now and then misses a reply, also from a plain service. */
  private static byte[] ask(RabbitTemplate template, String queue, byte[] request) {
    Object reply = template.convertSendAndReceive(queue, request);
    if (reply == null) {
      System.err.println("RabbitTemplate has missed a reply, and asks once more");
      reply = template.convertSendAndReceive(queue, request);
    }
    return (byte[]) Objects.requireNonNull(reply, "A reply is missing");
  }

  private static void startReplying(Trial trial) {
    trial
        .closeLater(RabbitMessaging.create(trial.address.url()))
        .consumer(trial.queue)
        .startReplying(Codec.bytes(), request -> request.value());
  }

  private Progress measure(Trial trial, UnaryOperator<byte[]> ask) throws Exception {
    return callers.measure(
        trial,
        number -> {
          if (Payloads.numberOf(ask.apply(Payloads.of(number, trial.bytes))) != number) {
            throw new IOException("Request " + number + " got the reply to another one");
          }
        });
  }
}
