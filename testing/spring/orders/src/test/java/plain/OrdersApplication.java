package plain;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;

/**
 * Accepts orders over HTTP, passes them through a queue with a plain publisher, and stores them in
 * a database. The package {@code springrabbit} has the same service with spring-rabbit.
 */
@SpringBootApplication
public class OrdersApplication {
  public static void main(String[] args) {
    // The file application.properties belongs to the service with spring-rabbit.
    new SpringApplicationBuilder(OrdersApplication.class)
        .properties("spring.config.name=plain")
        .run(args);
  }
}
