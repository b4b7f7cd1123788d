package shop;

import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.spring.internal.connection.BootBeans;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.aot.AotDetector;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.annotation.Configurations;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.DeferredImportSelector;
import org.springframework.context.annotation.Import;
import org.springframework.core.type.AnnotationMetadata;

/** Passes one message through both kinds of listener, prints what it has seen, and ends. */
@Import(AheadOfTimeService.FewAutoConfigurations.class)
public final class AheadOfTimeService {
  static final class FewAutoConfigurations implements DeferredImportSelector {
    @Override
    public String[] selectImports(AnnotationMetadata service) {
      Class<?>[] chosen =
          Applications.autoConfigurations(
              Applications.RABBIT + "|Jackson|PropertyPlaceholder|FloatvalveActuator|Boot3Health");
      return Stream.of(Configurations.getClasses(AutoConfigurations.of(chosen)))
          .map(Class::getName)
          .toArray(String[]::new);
    }
  }

  record Parcel(String customerName) {}

  record Invoice(String customerName) {}

  record Receipt(String customerName) {}

  static final class Listeners {
    final BlockingQueue<Invoice> invoices = new LinkedBlockingQueue<>();
    private final RabbitTemplate template;
    private final String switchedQueue;

    Listeners(RabbitTemplate template, String switchedQueue) {
      this.template = template;
      this.switchedQueue = switchedQueue;
    }

    @FloatvalveListener("${own}")
    void ship(Delivery<Parcel> parcel) {
      template.convertAndSend(switchedQueue, new Invoice(parcel.value().customerName()));
    }

    @RabbitListener(queues = "${switched}")
    void bill(Invoice invoice) {
      invoices.add(invoice);
    }
  }

  @Bean
  Listeners listeners(RabbitTemplate template, @Value("${switched}") String queue) {
    return new Listeners(template, queue);
  }

  @Bean
  Publisher<Receipt> receipts(Messaging messaging, JsonCodecs json, @Value("${own}") String queue) {
    return messaging.publisher(queue, json.of(Receipt.class)).open();
  }

  @SuppressWarnings("unchecked") // the type of the bean above
  public static void main(String[] arguments) throws InterruptedException {
    try (var context =
        new SpringApplicationBuilder(AheadOfTimeService.class, JsonConverter.class)
            .properties("logging.level.root=warn", "floatvalve.rabbit-listeners=true")
            .run(arguments)) {
      context.getBean(Publisher.class).publish(new Receipt("Adda"));
      System.out.println("generated: " + AotDetector.useGeneratedArtifacts());
      System.out.println(context.getBean(Listeners.class).invoices.poll(1, TimeUnit.MINUTES));
      System.out.println(BootBeans.call(context.getBean("floatvalveHealthContributor"), "health"));
      System.out.println(context.getBean(Messaging.class).explain());
    }
  }
}
