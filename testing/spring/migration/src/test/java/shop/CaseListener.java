package shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.support.AmqpHeaders;
import org.springframework.messaging.handler.annotation.Headers;
import org.springframework.messaging.handler.annotation.Payload;
import shop.ListenerCase.Failure;

/**
 * The listener of a {@link ListenerCase}. So that each case ends, the bad message succeeds after
 * two rounds through a retry loop, or after more calls than the delivery limit allows.
 */
final class CaseListener {
  static final String BAD = "bad";
  private static final int MOST_FAILURES = 25;
  private static final int ROUNDS = 2;

  /** Also counts the messages that cannot be converted, and so cause no call. */
  final AtomicInteger received = new AtomicInteger();

  /** The IDs of the messages whose calls have succeeded. */
  final List<String> handled = new CopyOnWriteArrayList<>();

  /** The headers of each call for the bad message. */
  final List<Map<String, Object>> badCalls = new CopyOnWriteArrayList<>();

  /** The headers of each call for a good message. */
  final List<Map<String, Object>> goodCalls = new CopyOnWriteArrayList<>();

  private final Failure failure;

  CaseListener(Failure failure) {
    this.failure = failure;
  }

  /** The container calls this before it converts a message. */
  Message receive(Message message) {
    received.incrementAndGet();
    return rounds(message.getMessageProperties().getHeaders()) < ROUNDS
        ? message
        : new Message("7".getBytes(UTF_8), message.getMessageProperties());
  }

  @RabbitListener(id = "listener", queues = "${queue}")
  void handle(@Payload Integer amount, @Headers Map<String, Object> headers) {
    String id = (String) headers.get(AmqpHeaders.MESSAGE_ID);
    (id.equals(BAD) ? badCalls : goodCalls).add(headers);
    if (id.equals(BAD) && fails(headers)) {
      throw failure == Failure.REJECTED_ON_PURPOSE
          ? new AmqpRejectAndDontRequeueException("planned rejection")
          : new IllegalStateException("planned failure of the listener");
    }
    handled.add(id);
  }

  private boolean fails(Map<String, Object> headers) {
    return badCalls.size() <= (failure == Failure.ONCE ? 1 : MOST_FAILURES)
        && rounds(headers) < ROUNDS;
  }

  private static long rounds(Map<String, Object> headers) {
    return headers.get("x-death") instanceof List<?> deaths
        ? (Long) ((Map<?, ?>) deaths.get(0)).get("count")
        : 0;
  }
}
