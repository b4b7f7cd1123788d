package io.floatvalve.rabbitmq;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Codec;
import io.floatvalve.Publisher;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;

/**
 * A program that publishes each line of its input to a queue, and prints what it consumes from it.
 * Its arguments are the URI, the queue, and a number of further instances that shuffle their
 * addresses and only connect.
 */
final class EchoService {
  private EchoService() {}

  public static void main(String[] args) throws IOException {
    String uri = args[0];
    String queue = args[1];
    List<RabbitMessaging> others = new ArrayList<>();
    for (int i = 0; i < Integer.parseInt(args[2]); i++) {
      others.add(RabbitMessaging.builder().uri(uri).shuffleAddresses(true).build());
      others.get(i).publisher(queue).open();
    }
    try (RabbitMessaging messaging =
        RabbitMessaging.builder().uri(uri).onEvent(System.out::println).build()) {
      messaging
          .consumer(queue, Codec.text())
          .start(delivery -> System.out.println("handled " + delivery.value()));
      Publisher<String> publisher =
          messaging.publisher(queue, Codec.text()).resendUnconfirmed(true).open();
      new BufferedReader(new InputStreamReader(System.in, UTF_8))
          .lines()
          .forEach(publisher::publish);
    } finally {
      others.forEach(RabbitMessaging::close);
    }
  }
}
