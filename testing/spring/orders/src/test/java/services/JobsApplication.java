package services;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import jakarta.annotation.PreDestroy;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.web.servlet.function.RouterFunction;
import org.springframework.web.servlet.function.RouterFunctions;
import org.springframework.web.servlet.function.ServerResponse;

/** Publishes 80 messages while it shuts down, and saves those that are not confirmed. */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
@EnableAsync
class JobsApplication {
  public static void main(String[] args) {
    SpringApplication.run(JobsApplication.class, args);
  }

  static class Jobs {
    @Async
    public void run(Runnable work) throws InterruptedException {
      Thread.sleep(300);
      work.run();
    }
  }

  record Farewell(Runnable work) {
    @PreDestroy
    void run() {
      work.run();
    }
  }

  @Bean
  Publisher<String> publisher(Messaging messaging) {
    return messaging.publisher("jobs", Codec.text()).open();
  }

  /** It is created before the database, so its turn comes after that of the database. */
  @Bean
  @ConditionalOnProperty(name = "farewell", havingValue = "late")
  Farewell lateFarewell(ObjectProvider<Messaging> messaging) {
    return new Farewell(
        () -> {
          var publisher = messaging.getObject().publisher("jobs", Codec.text()).open();
          for (int i = 0; i < 20; i++) {
            var unused = publisher.publishAsync("farewell");
          }
        });
  }

  @Bean
  @ConditionalOnProperty(name = "farewell", havingValue = "saving")
  Farewell savingFarewell(ObjectProvider<Messaging> messaging, JdbcTemplate database) {
    return new Farewell(
        () -> {
          var publisher = messaging.getObject().publisher("jobs", Codec.text()).open();
          for (int i = 0; i < 20; i++) {
            publishOrSave(publisher, database);
          }
        });
  }

  @Bean
  Jobs jobs() {
    return new Jobs();
  }

  @Bean
  RouterFunction<ServerResponse> start(
      Jobs jobs, Publisher<String> publisher, JdbcTemplate database) {
    database.execute("create table unsent (outcome varchar)");
    return RouterFunctions.route()
        .GET(
            "/start",
            request -> {
              for (int i = 0; i < 60; i++) {
                jobs.run(() -> publishOrSave(publisher, database));
              }
              return ServerResponse.ok().build();
            })
        .build();
  }

  private static void publishOrSave(Publisher<String> publisher, JdbcTemplate database) {
    var unused =
        publisher
            .publishAsync("text")
            .thenAccept(
                outcome -> {
                  if (!(outcome instanceof PublishOutcome.Confirmed)) {
                    database.update("insert into unsent values (?)", outcome.kind().name());
                  }
                });
  }
}
