package comparisons;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.eq;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

import com.rabbitmq.client.CancelCallback;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DeliverCallback;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Envelope;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.mockito.ArgumentCaptor;
import tools.jackson.databind.json.JsonMapper;

final class AmqpClientListenerTest {
  private static final JsonMapper json = JsonMapper.shared();

  private final Order order = new Order(1, "Ada");

  private static final class Billing {
    private final List<Order> billed = new CopyOnWriteArrayList<>();

    Billing(Channel channel) throws IOException {
      channel.basicConsume(
          "orders",
          false,
          (consumerTag, delivery) -> {
            billed.add(json.readValue(delivery.getBody(), Order.class));
            channel.basicAck(delivery.getEnvelope().getDeliveryTag(), false);
          },
          consumerTag -> {});
    }

    List<Order> billed() {
      return billed;
    }
  }

  // Task 10 of docs/comparison.md
  @Test
  void billsAnOrder() throws Exception {
    var channel = mock(Channel.class);
    var callback = ArgumentCaptor.forClass(DeliverCallback.class);
    var billing = new Billing(channel);
    verify(channel)
        .basicConsume(eq("orders"), eq(false), callback.capture(), any(CancelCallback.class));
    var envelope = new Envelope(1, false, "", "orders");
    callback.getValue().handle("", new Delivery(envelope, null, json.writeValueAsBytes(order)));
    verify(channel).basicAck(1, false);
    assertThat(billing.billed()).containsExactly(order);
  }
  // End of task 10 of docs/comparison.md
}
