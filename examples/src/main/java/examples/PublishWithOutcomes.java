package examples;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;

/** Publishes orders without waiting for each confirm, and reports which ones were not stored. */
public final class PublishWithOutcomes {
  record Order(int id, String product) {}

  @SuppressWarnings("FutureReturnValueIgnored") // close() waits until all outcomes were reported
  public static void main(String[] args) {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    try (var messaging = RabbitMessaging.create(uri)) {
      messaging.declareExchange("shop", "direct");
      messaging.declare(RabbitQueue.quorum("shop-orders").bind("shop", "order"));

      var orders = messaging.exchangePublisher("shop", "order", JsonCodec.of(Order.class)).open();
      for (int id = 1; id <= 3; id++) {
        var order = new Order(id, "pencil");
        orders.publishAsync(order).thenAccept(outcome -> report(order, outcome));
      }
      var order = new Order(4, "pencil");
      orders
          .publishAsync(order, message -> message.routingKey("odrer")) // not bound to a queue
          .thenAccept(outcome -> report(order, outcome));
    } // close() waits for the outcomes
  }

  private static void report(Order order, PublishOutcome outcome) {
    if (!(outcome instanceof Unconfirmed failed)) {
      System.out.println(order + " is stored");
    } else if (!failed.isRetryable()) {
      System.out.println(order + " cannot be published: " + failed.detail());
    } else if (failed.mayBeStored()) {
      System.out.println(order + " may be stored; publishing it again may duplicate it");
    } else {
      System.out.println(order + " is not stored; publish it again");
    }
  }
}
