package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static shop.ListenerService.SIMPLE;
import static shop.PlainClient.numbers;

import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.spring.FloatvalveListenerContainerFactory;
import io.floatvalve.testkit.NeedsRabbit;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.rabbit.config.RetryInterceptorBuilder;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecoverer;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Follows Floatvalve's properties to their effect on a switched listener. */
@NeedsRabbit
@ExtendWith(OutputCaptureExtension.class)
final class SwitchedPropertiesTest extends SwitchFixture {
  @ParameterizedTest
  @ValueSource(strings = {"none", "stateless", "stateful"})
  void outage_keepsTheOrder_andOnlyTheBadMessageIsGivenUp(String retry) throws Exception {
    var failures = new AtomicInteger();
    var rollbacks = new AtomicInteger();
    MethodInterceptor transaction =
        call -> {
          try {
            return call.proceed();
          } catch (RuntimeException e) {
            rollbacks.addAndGet(e.getCause() instanceof SQLException ? 1 : 0);
            throw e;
          }
        };
    client.send(queue, List.of("0", "1", "2", "bad"));
    var service =
        service(true)
            .with(
                property("outages=database"),
                property("retry-delays=10ms"),
                SIMPLE + "default-requeue-rejected=" + retry.equals("stateful"));
    service
        .customize(
            container -> {
              var recoverer =
                  new RepublishMessageRecoverer(
                      service.context.getBean(RabbitTemplate.class), "", queue + ".rejected");
              var builder =
                  retry.equals("stateful")
                      ? RetryInterceptorBuilder.stateful()
                      : RetryInterceptorBuilder.stateless();
              builder.backOffOptions(1, 2, 2);
              builder.recoverer(recoverer);
              container.setAdviceChain(
                  retry.equals("none")
                      ? new Advice[] {transaction}
                      : new Advice[] {builder.build(), transaction});
            })
        .start(
            queue,
            body -> {
              if (body.equals("bad")) {
                throw new IllegalArgumentException();
              }
              if (body.equals("1")
                  && failures.incrementAndGet() <= 5) { // the first call only loses its connection
                throw new SQLException("down", failures.get() == 1 ? "08006" : "08001");
              }
              calls.add(body);
            });

    assertThat(client.take(queue + ".rejected", 1)).containsExactly("bad");
    assertThat(calls).isEqualTo(numbers(3));
    assertThat(rollbacks).hasValue(5);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "unknown"})
  void latencyLog_tellsAFailedConversionFromAFailedListener(String encoding, @TempDir Path folder)
      throws Exception {
    client.send("", queue, PlainClient.text().contentEncoding(encoding), List.of("bad"));
    try (var service = service(true)) {
      service
          .with(
              "floatvalve.latency-log.folder=" + folder, SIMPLE + "default-requeue-rejected=false")
          .start(
              queue,
              body -> {
                throw new IllegalArgumentException();
              });
      assertThat(client.take(queue + ".rejected", 1)).containsExactly("bad");
    }

    String log = Files.readString(folder.toFile().listFiles()[0].toPath());
    assertThat(log).contains(".failed_calls,");
    assertThat(log.contains(".decoding_failures,")).isEqualTo(encoding.equals("unknown"));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void deadLetter_endsTheRequeues_andARetryKeepsItsExchange(int concurrency) throws Exception {
    String dead = client.declare(queue + ".dead", Map.of());
    client.channel.queueBind(queue, "amq.direct", queue);
    client.send("amq.direct", queue, PlainClient.text(), List.of("fails", "rejects"));
    service(true)
        .with(
            property("dead-letter=" + dead),
            property("max-attempts=2"),
            property("retry-delays=10ms"),
            SIMPLE + "concurrency=" + concurrency)
        .customize(
            container ->
                container.setAfterReceivePostProcessors(
                    message -> {
                      calls.add(message.getMessageProperties().getReceivedExchange());
                      return message;
                    }))
        .start(
            queue,
            body -> {
              throw body.equals("fails")
                  ? new IllegalStateException()
                  : new AmqpRejectAndDontRequeueException("");
            });

    assertThat(client.take(dead, 2)).containsExactlyInAnyOrder("fails", "rejects");
    assertThat(calls).hasSize(3).containsOnly("amq.direct");
    assertThat(client.count(queue + ".rejected")).isZero();
  }

  /** The fixed prefetch lets all new messages arrive while the handlers are busy. */
  @Test
  void slowRetries_getAllHandlers_butLeaveSomeToWaitingMessages() throws Exception {
    var firstRetries = new CountDownLatch(1);
    var laterRetries = new CountDownLatch(1);
    var retries = new AtomicInteger();
    Set<String> failed = ConcurrentHashMap.newKeySet();
    var service =
        service(true)
            .with(
                property("dead-letter=" + client.declare(queue + ".dead", Map.of())),
                property("retry-delays=10ms"),
                SIMPLE + "concurrency=4",
                SIMPLE + "prefetch=50")
            .customize(container -> container.setErrorHandler(unlogged -> {}));
    closeLater(firstRetries::countDown);
    closeLater(laterRetries::countDown);
    client.send(queue, numbers(12));
    service.start(
        queue,
        body -> {
          if (!body.equals("new")) {
            if (failed.add(body)) {
              throw new IllegalStateException();
            }
            (retries.incrementAndGet() <= 4 ? firstRetries : laterRetries).await();
          }
          calls.add(body);
        });
    eventually().untilAsserted(() -> assertThat(retries).hasValue(4));
    client.send(queue, Collections.nCopies(30, "new"));
    eventually().untilAsserted(() -> assertThat(waiting(service)).isGreaterThanOrEqualTo(30));

    firstRetries.countDown();

    eventually().untilAsserted(() -> assertThat(calls).filteredOn("new"::equals).hasSize(30));
    eventually().untilAsserted(() -> assertThat(retries).hasValue(8));
    laterRetries.countDown();
    awaitCalls(12 + 30);
    assertThat(calls).hasSize(12 + 30).containsAll(numbers(12));
  }

  private static double waiting(ListenerService service) {
    return service.context.getBean(Messaging.class).metrics().stream()
        .filter(each -> each.name().equals("floatvalve.consumer.waiting"))
        .mapToDouble(Metric::value)
        .sum();
  }

  @Test
  void concurrencyOfTheQueue_overridesThatOfSpring() throws Exception {
    var together = new CountDownLatch(2);
    client.send(queue, numbers(2));
    service(true)
        .with(property("concurrency=2"))
        .start(
            queue,
            body -> {
              together.countDown();
              together.await();
              calls.add(body);
            });

    eventually().untilAsserted(() -> assertThat(calls).hasSize(2));
  }

  @Test
  void explain_namesTheExceptionOfTheListener_andTheRejects() throws Exception {
    client.send(queue, numbers(30));
    var service =
        service(true)
            .with(SIMPLE + "default-requeue-rejected=false")
            .customize(container -> container.setErrorHandler(unlogged -> {}))
            .start(
                queue,
                body -> {
                  throw new ArithmeticException();
                });

    eventually()
        .untilAsserted(
            () ->
                assertThat(service.explain().replaceAll("\\s+", " "))
                    .contains("java.lang.ArithmeticException", "are dead-lettered or discarded"));
  }

  @Test
  void rejectedMessage_hasAnEndToEndLatency() {
    var service =
        service(true)
            .with(SIMPLE + "default-requeue-rejected=false")
            .start(
                queue,
                body -> {
                  throw new ArithmeticException();
                });
    Messaging messaging = service.context.getBean(Messaging.class);

    messaging.publisher(queue).open().publish(new byte[1]);

    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.metrics())
                    .filteredOn(
                        each ->
                            each.name().endsWith("latency.count")
                                && each.tags().containsValue("end_to_end"))
                    .map(Metric::value)
                    .containsExactly(1.0));
  }

  @Test
  void wrongProperties_failTheStart() {
    assertThatThrownBy(
            () ->
                service(true)
                    .with("floatvalve.consumers.typo.outages=database")
                    .start(queue, calls::add))
        .hasStackTraceContaining("[floatvalve.consumers.typo.outages] have no effect");
    assertThatThrownBy(() -> service(true).with(property("outages=disk")).start(queue, calls::add))
        .hasStackTraceContaining("not 'disk'");
    assertThatThrownBy(
            () -> service(false).with("floatvalve.rabbit-listeners=yes").start(queue, calls::add))
        .hasStackTraceContaining("must be true or false");
  }

  @ParameterizedTest
  @CsvSource({
    "true,'',true,''",
    "true,false,false,rabbit-listeners is false",
    "false,true,false,its factory is not a Floatvalve",
    "false,false,false,have no effect"
  })
  void ownFactory_switchesByItsClass_unlessThePropertyIsFalse(
      boolean ours, String value, boolean switched, String warning, CapturedOutput log)
      throws Exception {
    var service = service(false).with("floatvalve.rabbit-listeners=" + value);
    if (!value.equals("true")) {
      service.with(property("outages=database"));
    }
    service.context.registerBean(
        "rabbitListenerContainerFactory",
        SimpleRabbitListenerContainerFactory.class,
        () -> {
          var factory =
              ours
                  ? new FloatvalveListenerContainerFactory()
                  : new SimpleRabbitListenerContainerFactory();
          factory.setConnectionFactory(service.context.getBean(ConnectionFactory.class));
          factory.setReceiveTimeout(20L);
          return factory;
        });
    client.send(queue, List.of("a"));
    service.start(queue, calls::add);

    awaitCalls(1);
    assertThat(service.floatvalveConsumes(queue)).isEqualTo(switched);
    assertThat(log).contains(warning);
  }
}
