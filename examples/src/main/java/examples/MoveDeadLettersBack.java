package examples;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.List;

/** Moves dead letters back to their queue, for example after a bug was fixed. */
public final class MoveDeadLettersBack {
  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declare("invoices");
      messaging.declare("invoices.dead");
      messaging
          .publisher("invoices.dead", Codec.text())
          .open()
          .publishAll(List.of("invoice 1", "invoice 2", "invoice 3"));

      // The dead letters of a consumer name their origin. These were published directly.
      long moved = messaging.deadLetters("invoices.dead").defaultOrigin("invoices").replay();
      System.out.println("Moved " + moved + " messages back to 'invoices'");
    }
  }
}
