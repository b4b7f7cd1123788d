package examples;

import io.floatvalve.Message;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import java.util.concurrent.CountDownLatch;

/**
 * Handles the messages of each account in order, and messages of different accounts in parallel.
 */
public final class OrderByKey {
  record Booking(String account, int number) {}

  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    var done = new CountDownLatch(9);
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declare(RabbitQueue.quorum("bookings").singleActiveConsumer());
      var bookings = messaging.publisher("bookings", JsonCodec.of(Booking.class)).open();
      for (int number = 1; number <= 3; number++) {
        for (var account : new String[] {"Ada", "Grace", "Edsger"}) {
          bookings.publish(new Booking(account, number), message -> message.key(account));
        }
      }

      messaging
          .consumer("bookings", JsonCodec.of(Booking.class))
          .orderedBy(Message::key)
          .start(
              delivery -> {
                Thread.sleep((long) (Math.random() * 100));
                System.out.println(delivery.value() + " on " + Thread.currentThread().getName());
                done.countDown();
              });
      done.await();
    }
  }
}
