package examples;

import static java.time.Duration.ofSeconds;

import io.floatvalve.Codec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.util.List;

/** Moves dead letters back to their queue, for example after a bug was fixed. */
public final class MoveDeadLettersBack {
  public static void main(String[] args) throws Exception {
    try (var messaging = RabbitMessaging.create(args[0])) {
      messaging.declare("invoices");
      messaging.declare("invoices.dead");
      messaging
          .publisher("invoices.dead", Codec.text())
          .open()
          .publishAll(List.of("invoice 1", "invoice 2", "invoice 3"));

      var invoices = messaging.publisher("invoices").open();
      // Without this limit, messages that fail again at once would be moved for ever.
      long count = messaging.readyMessages("invoices.dead");
      int moved = 0;
      try (var dead = messaging.consumer("invoices.dead").ordered().pull()) {
        while (moved < count) {
          var d = dead.poll(ofSeconds(2));
          if (d == null) {
            break;
          }
          invoices.publish(d.message()); // waits until the broker has stored the message
          d.ack();
          moved++;
        }
      }
      System.out.println("Moved " + moved + " messages back to 'invoices'");
    }
  }
}
