package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import com.rabbitmq.client.Channel;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.AmqpResourceNotAvailableException;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.support.AmqpHeaders;
import org.springframework.messaging.handler.annotation.Header;

/** What a listener can do with its {@link Channel} parameter. */
@NeedsRabbit
final class SwitchedChannelTest extends SwitchFixture {
  interface Work {
    void handle(String body, Channel channel) throws Exception;
  }

  record Listener(Work work) {
    @RabbitListener(id = "listener", queues = "${queue}")
    void handle(String body, Channel channel) throws Exception {
      work.handle(body, channel);
    }
  }

  private ListenerService start(ListenerService service, Work work) {
    return service
        .with("queue=" + queue, SIMPLE + "default-requeue-rejected=false")
        .withBean(Listener.class, () -> new Listener(work))
        .start();
  }

  @Test
  void basicAck_afterANackedPublish_keepsTheMessage() throws Exception {
    String full = client.newQueue(Map.of("x-max-length", 0, "x-overflow", "reject-publish"));
    client.send(queue, List.of("a"));
    var service =
        service(true)
            .with("queues=" + queue)
            .withBean(Forwarding.class, () -> new Forwarding(full, calls))
            .start();

    awaitCalls(1);
    service.close();

    assertThat(client.take(queue, 1)).containsExactly("a");
  }

  record Forwarding(String target, List<String> calls) {
    @RabbitListener(queues = "${queues}")
    void handle(String body, Channel channel, @Header(AmqpHeaders.DELIVERY_TAG) long tag)
        throws IOException {
      channel.basicPublish("", target, null, new byte[1]);
      channel.basicAck(tag, false);
      calls.add(body);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void basicRecover_repeatsTheMessage_andStopsNothing(boolean caught) throws Exception {
    client.send(queue, numbers(5));
    var recovered = new AtomicBoolean();

    start(
        service(true),
        (body, channel) -> {
          try {
            if (recovered.getAndSet(true)) {
              calls.add(body);
            } else {
              channel.basicRecover(true);
            }
          } catch (RuntimeException e) {
            if (!caught) {
              throw e;
            }
          }
        });

    eventually().untilAsserted(() -> assertThat(calls).hasSameElementsAs(numbers(5)));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void unsupportedCommand_stopsTheListener_andKeepsAllMessages(boolean caught) throws Exception {
    client.send(queue, numbers(50));
    var repaired = new AtomicBoolean();
    var service =
        start(
            service(true),
            (body, channel) -> {
              calls.add(body);
              try {
                if (!repaired.get()) {
                  channel.basicGet(queue, false);
                }
              } catch (Exception e) {
                if (!caught) {
                  throw e;
                }
              }
            });
    eventually().until(() -> calls.size() > 1 || !service.container().isRunning());

    assertThat(calls.size()).isOne();
    eventually().until(() -> client.count(queue) == 50);
    assertThat(service.health()).contains("DEGRADED", "listener-stopped", "Channel.basicGet");

    repaired.set(true);
    calls.clear();
    service.container().start();
    eventually().untilAsserted(() -> assertThat(calls).isEqualTo(numbers(50)));
    assertThat(service.health()).doesNotContain("listener-stopped");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void commands_needNoFreeChannel(boolean switched) throws Exception {
    var service =
        start(
            service(switched).with("spring.rabbitmq.requested-channel-max=10"),
            (body, channel) -> {
              if (channel.isOpen()) {
                channel.queueDeclarePassive(queue);
                calls.add(body);
              }
            });
    eventually().until(() -> client.channel.consumerCount(queue) == 1);
    var connection = service.template().getConnectionFactory().createConnection();
    assertThatThrownBy(() -> IntStream.range(0, 11).forEach(i -> connection.createChannel(false)))
        .isInstanceOf(AmqpResourceNotAvailableException.class);

    client.send(queue, numbers(5));

    eventually().until(() -> calls.size() + client.count(queue + ".rejected") >= 5);
    assertThat(calls).isEqualTo(numbers(5));
  }
}
