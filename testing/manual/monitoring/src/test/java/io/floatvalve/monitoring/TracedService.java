package io.floatvalve.monitoring;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.opentelemetry.TracingInterceptor;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.opentelemetry.api.GlobalOpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.context.Context;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * The service that {@link JavaAgentTest} runs under the agent. Each message is published in a trace
 * of its own, and contains the ID of that trace. Each call of a handler or a callback prints a line
 * such as {@code call: handler in own trace}.
 *
 * <p>The arguments are the address of the broker, and whether to use {@link TracingInterceptor}.
 */
final class TracedService {
  static final int MESSAGES = 300;
  static final int RETRIES = MESSAGES / 10;
  static final String CALL = "call: ";

  private static final int PUBLISHING_THREADS = 4;

  private final String name = "agent-" + System.nanoTime();
  private final ExecutorService executor = Executors.newFixedThreadPool(4);

  private TracedService() {}

  public static void main(String[] args) throws InterruptedException {
    Interceptor interceptor =
        Boolean.parseBoolean(args[1])
            ? new TracingInterceptor(GlobalOpenTelemetry.get())
            : new Interceptor() {};
    TracedService service = new TracedService();
    try {
      if (args[0].startsWith("amqp")) {
        service.runOnRabbitMq(args[0], interceptor);
      } else {
        service.runOnPulsar(args[0], interceptor);
      }
    } finally {
      service.executor.shutdown();
    }
  }

  private void runOnRabbitMq(String uri, Interceptor interceptor) throws InterruptedException {
    try (var messaging = RabbitMessaging.builder().uri(uri).interceptor(interceptor).build()) {
      messaging.declare(RabbitQueue.classic(name));
      publishAndConsume(messaging, messaging.consumer(name, Codec.text()));
      requestAndReply(messaging);
    }
  }

  private void runOnPulsar(String url, Interceptor interceptor) throws InterruptedException {
    try (var messaging =
        PulsarMessaging.builder().serviceUrl(url).interceptor(interceptor).build()) {
      messaging.declareSubscription(name, "traced");
      publishAndConsume(messaging, messaging.consumer(name, Codec.text()).subscription("traced"));
    }
  }

  /** Runs once on Floatvalve's threads, and once on an executor, which the agent instruments. */
  private void publishAndConsume(Messaging messaging, ConsumerBuilder<String> consumer)
      throws InterruptedException {
    consumer.concurrency(4).retryDelays(Duration.ofMillis(100)).deadLetter(name + ".dead");
    try (Publisher<String> publisher = messaging.publisher(name, Codec.text()).open()) {
      publishAndConsume(publisher, consumer);
      publishAndConsume(publisher, consumer.executor(executor));
    }
  }

  @SuppressWarnings("try") // the consumer only needs to be closed
  private static void publishAndConsume(
      Publisher<String> publisher, ConsumerBuilder<String> builder) throws InterruptedException {
    CountDownLatch handled = new CountDownLatch(MESSAGES);
    CountDownLatch confirmed = new CountDownLatch(MESSAGES);
    try (var consumer = builder.start(delivery -> handle(delivery, handled))) {
      consumer.pause(Duration.ofSeconds(30));
      inTraces(
          body -> {
            var unused =
                publisher.publishAsync(body).thenRun(() -> report("callback", body, confirmed));
          });
      await(confirmed);
      // As a request to an admin endpoint would. The backlog must not be handled in its trace.
      inNewTrace(trace -> consumer.resume());
      await(handled);
    }
  }

  private static void handle(Delivery<String> delivery, CountDownLatch handled) throws IOException {
    String body = delivery.value();
    if (delivery.attempt() > 1) {
      report("retry", body, handled);
    } else if (body.endsWith("0")) {
      print("handler", body);
      throw new IOException("caused by the test");
    } else {
      report("handler", body, handled);
    }
  }

  /** The callbacks block at first, so that replies wait, and a thread runs several of them. */
  private void requestAndReply(RabbitMessaging messaging) throws InterruptedException {
    String queue = name + ".requests";
    messaging.declare(RabbitQueue.classic(queue));
    var consumer = messaging.consumer(queue, Codec.text());
    var answered = new CountDownLatch(MESSAGES);
    var sent = new CompletableFuture<Boolean>();
    try (var requester = messaging.requester(queue, Codec.text(), Codec.text()).open()) {
      inTraces(
          body -> {
            var unused =
                requester
                    .requestAsync(body)
                    .thenRun(
                        () -> {
                          sent.join();
                          report("reply", body, answered);
                        });
          });
      consumer.startReplying(Codec.text(), Delivery::value);
      requester.request("the last one");
      sent.complete(true);
      await(answered);
    }
  }

  /** Passes the body of each message: the ID of the current trace, and a number. */
  private static void inTraces(Consumer<String> publish) throws InterruptedException {
    CountDownLatch published = new CountDownLatch(PUBLISHING_THREADS);
    for (int i = 0; i < PUBLISHING_THREADS; i++) {
      int thread = i;
      Runnable work =
          () -> {
            IntStream.range(0, MESSAGES)
                .filter(number -> number % PUBLISHING_THREADS == thread)
                .forEach(number -> inNewTrace(trace -> publish.accept(trace + " " + number)));
            published.countDown();
          };
      new Thread(work).start();
    }
    await(published);
  }

  private static void inNewTrace(Consumer<String> action) {
    Span span = GlobalOpenTelemetry.getTracer("test").spanBuilder("request").startSpan();
    if (!span.getSpanContext().isValid()) {
      throw new IllegalStateException("the agent does not trace this program");
    }
    Context.root().with(span).wrap(() -> action.accept(span.getSpanContext().getTraceId())).run();
    span.end();
  }

  private static void report(String call, String body, CountDownLatch done) {
    print(call, body);
    done.countDown();
  }

  private static void print(String call, String body) {
    SpanContext current = Span.current().getSpanContext();
    String trace =
        !current.isValid() ? "no" : body.startsWith(current.getTraceId()) ? "own" : "another";
    System.out.println(CALL + call + " in " + trace + " trace");
  }

  private static void await(CountDownLatch calls) throws InterruptedException {
    if (!calls.await(1, TimeUnit.MINUTES)) {
      throw new IllegalStateException(calls.getCount() + " calls are missing");
    }
  }
}
