package recipes;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Scanner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.amqp.autoconfigure.RabbitAutoConfiguration;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.jdbc.core.JdbcTemplate;

/** Runs the commands of {@link OutboxTest}, from the standard input. */
// The recipe must work without spring-rabbit, which is on the class path for other tests.
@SpringBootApplication(exclude = RabbitAutoConfiguration.class)
class ShopApplication {
  public static void main(String[] arguments) {
    try (var context = SpringApplication.run(ShopApplication.class, arguments);
        var input = new Scanner(System.in, UTF_8)) {
      JdbcTemplate database = context.getBean(JdbcTemplate.class);
      while (input.hasNext()) {
        if (input.next().equals("place")) {
          place(context.getBean(Shop.class), new Order(input.next(), input.next()));
        } else {
          System.out.println(
              "Orders: "
                  + database.queryForObject("select count(*) from orders", Long.class)
                  + ", Outbox: "
                  + database.queryForList(
                      "select distinct status from event_publication", String.class));
        }
      }
    }
  }

  private static void place(Shop shop, Order order) {
    try {
      shop.place(order);
    } catch (DataIntegrityViolationException e) {
      System.out.println("Rolled back: " + order.id());
    }
  }
}
