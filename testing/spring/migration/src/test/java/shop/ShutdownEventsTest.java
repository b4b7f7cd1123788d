package shop;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.event.EventListener;

/** Before Spring 6.2, a bean that was destroyed can no longer be looked up. */
@NeedsRabbit
final class ShutdownEventsTest {
  record Pool(Runnable lastJob) implements Executor, DisposableBean {
    @Override
    public void execute(Runnable job) {
      job.run();
    }

    @Override
    public void destroy() {
      execute(lastJob);
    }
  }

  record Listener(List<String> events) {
    @EventListener
    void on(String event) {
      events.add(event);
    }
  }

  @Test
  void lastJobOfAPool_reachesAnEventListener(RabbitNode node) throws Exception {
    List<String> events = new ArrayList<>();
    try (var context = new AnnotationConfigApplicationContext()) {
      context.registerBean(Pool.class, () -> new Pool(() -> context.publishEvent("done")));
      context.registerBean(Listener.class, () -> new Listener(events));
      context.registerBean(Messaging.class, () -> RabbitMessaging.create(node.uri()));
      context.register(Class.forName("io.floatvalve.spring.FloatvalveAutoConfiguration"));
      context.refresh();
    }

    assertThat(events).containsExactly("done");
  }
}
