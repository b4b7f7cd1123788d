package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** However a handler or an interceptor says that the work is done, a failure is not lost. */
@SuppressWarnings("FutureReturnValueIgnored") // the consumer looks after these futures
final class EndOfCallTest {
  private static final int MESSAGES = 20;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  private MessagingSettings settings = MessagingSettings.DEFAULTS;
  private Instance output;

  enum Form {
    PLAIN,
    ORDERED,
    BATCH,
    ORDERED_BATCH,
    NON_BLOCKING;

    void start(ConsumerBuilder<String> in, Consumer<Delivery<String>> handler) {
      switch (this) {
        case PLAIN -> in.start(handler::accept);
        case ORDERED -> PLAIN.start(in.ordered(), handler);
        case BATCH -> in.startBatch(5, Duration.ofMillis(10), all -> all.forEach(handler));
        case ORDERED_BATCH -> BATCH.start(in.ordered(), handler);
        case NON_BLOCKING ->
            in.startNonBlocking(
                each -> {
                  handler.accept(each);
                  return CompletableFuture.completedFuture(null);
                });
      }
    }
  }

  enum Ending {
    ACK,
    DISCARD,
    ACK_IN_A_CALLBACK,
    ACK_ON_ANOTHER_THREAD,
    ACK_AFTER_THE_OUTCOME,
    ACK_AND_THROW,
    ACK_IN_A_CALLBACK_AND_THROW;

    void apply(CompletableFuture<?> published, Delivery<String> delivery) {
      switch (this) {
        case ACK, ACK_AND_THROW -> delivery.ack();
        case DISCARD -> delivery.discard("passed on");
        case ACK_IN_A_CALLBACK, ACK_IN_A_CALLBACK_AND_THROW -> published.thenRun(delivery::ack);
        case ACK_ON_ANOTHER_THREAD ->
            CompletableFuture.runAsync(delivery::ack, Time::inBackground).join();
        case ACK_AFTER_THE_OUTCOME -> published.thenRun(delivery::ack).join();
      }
      if (name().endsWith("THROW") && delivery.attempt() == 1) {
        throw new IllegalStateException("caused by the test");
      }
    }
  }

  enum Trouble {
    FULL,
    CUT
  }

  private ConsumerBuilder<String> consumerOf(int messages) {
    texts(messages)
        .forEach(
            each -> time.broker.store("in", Message.of(each.getBytes(StandardCharsets.UTF_8))));
    return time.broker.connect(settings).consumer("in", Codec.text()).retryDelays(Time.seconds(1));
  }

  private Publisher<String> output() {
    output = time.broker.connect();
    return output.publisher("out", Codec.text()).timeout(Time.seconds(2)).open();
  }

  private Publisher<String> closedOutput() {
    Publisher<String> closed = output();
    closed.close();
    return closed;
  }

  private static List<String> texts(int count) {
    return IntStream.range(0, count).mapToObj(Integer::toString).toList();
  }

  private List<String> stored(String queue) {
    return time.broker.messages(queue).stream()
        .map(each -> new String(each.payload(), StandardCharsets.UTF_8))
        .toList();
  }

  static Stream<Arguments> cases() {
    return Stream.of(Form.values())
        .flatMap(
            form ->
                Stream.of(Ending.values())
                    .flatMap(
                        ending ->
                            Stream.of(Trouble.values())
                                .map(trouble -> Arguments.of(form, ending, trouble))));
  }

  @ParameterizedTest
  @MethodSource("cases")
  void settlingAfterAnUnconfirmedPublish_losesNothing(Form form, Ending ending, Trouble trouble) {
    Publisher<String> out = output();
    time.broker.delayConfirms(0.05);
    time.broker.setFull(trouble == Trouble.FULL);
    if (trouble == Trouble.CUT) {
      output.network.cut(5);
    }

    form.start(consumerOf(MESSAGES), each -> ending.apply(out.publishAsync(each.value()), each));

    Time.sleep(5);
    time.broker.setFull(false);
    Time.sleep(60);
    assertThat(stored("in")).isEmpty();
    assertThat(stored("out")).containsAll(texts(MESSAGES));
  }

  @ParameterizedTest
  @EnumSource
  void publishAfterAnAck_doesNotUndoIt(Form form) {
    Publisher<String> out = output();
    Publisher<String> closed = closedOutput();
    time.broker.delayConfirms(0.05);

    form.start(
        consumerOf(1),
        each -> {
          out.publishAsync(each.value());
          each.ack();
          closed.publishAsync(each.value());
        });

    Time.sleep(10);
    assertThat(stored("in")).isEmpty();
    assertThat(stored("out")).containsExactly("0");
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "ORDERED", "NON_BLOCKING"})
  void publishAfterAnAck_holdsUpNeitherItNorTheNextMessage(Form form) {
    Publisher<String> out = output();
    Publisher<String> silent = output();
    output.network.stall(5);
    time.broker.delayConfirms(0.01);

    form.start(
        consumerOf(MESSAGES),
        each -> {
          out.publishAsync(each.value());
          each.ack();
          silent.publishAsync(each.value());
        });

    assertThat(Time.within(1, () -> stored("in").isEmpty())).isTrue();
    Time.sleep(10);
  }

  @ParameterizedTest
  @EnumSource
  void interceptorThatCatchesExceptions_hidesNoFailedPublish(Form form) {
    intercept(
        (delivery, next) -> {
          try {
            return next.call();
          } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(null);
          }
        });
    Publisher<String> out = output();
    time.broker.setFull(true);

    form.start(consumerOf(MESSAGES), each -> out.publishAsync(each.value()));

    Time.sleep(5);
    time.broker.setFull(false);
    assertThat(Time.within(60, () -> stored("out").containsAll(texts(MESSAGES)))).isTrue();
  }

  @Test
  void ackAfterAKnownFailure_returnsFalse_andLeavesTheDecisionOpen() {
    Publisher<String> closed = closedOutput();
    List<Boolean> results = new ArrayList<>();

    consumerOf(1)
        .deadLetter("dead")
        .start(
            each -> {
              closed.publishAsync(each.value());
              results.add(each.ack());
              results.add(each.deadLetter("no output"));
            });

    Time.sleep(10);
    assertThat(results).containsExactly(false, true);
    assertThat(stored("dead")).containsExactly("0");
  }

  @Test
  void ackOfAJobThatKeepsPublishing_waitsOnlyForTheMessagesBeforeIt() {
    Publisher<String> out = output();
    time.broker.delayConfirms(0.5);

    consumerOf(1)
        .start(
            each -> {
              for (int i = 0; i < 50; i++) {
                out.publishAsync(each.value());
                boolean unused = i == 0 && each.ack();
                Time.sleep(0.1);
              }
            });

    Time.sleep(0.4);
    assertThat(stored("in")).hasSize(1);
    assertThat(Time.within(0.5, () -> stored("in").isEmpty())).isTrue();
    Time.sleep(5);
  }

  @Test
  void timeoutWhileAnAckWaitsForAConfirmThatNeverComes_losesNothing() {
    Publisher<String> out = output();
    output.network.cut(5);

    consumerOf(1)
        .handlerTimeout(Time.seconds(1))
        .startNonBlocking(
            each -> {
              out.publishAsync(each.value());
              each.ack();
              return new CompletableFuture<>();
            });

    Time.sleep(30);
    assertThat(stored("in")).isEmpty();
    assertThat(stored("out")).contains("0");
  }

  @ParameterizedTest
  @EnumSource
  void timeoutWhileAnAckWaitsForALateConfirm_repeatsNothing(Form form) {
    Publisher<String> out = output();
    time.broker.delayConfirms(1.5);

    form.start(
        consumerOf(1).handlerTimeout(Time.seconds(0.5)),
        each -> {
          out.publishAsync(each.value());
          each.ack();
          Time.sleep(1);
        });

    Time.sleep(30);
    assertThat(stored("in")).isEmpty();
    assertThat(stored("out")).containsExactly("0");
  }

  private interface Around {
    CompletionStage<?> handle(Delivery<?> delivery, Callable<CompletionStage<?>> next)
        throws Exception;
  }

  private void intercept(Around around) {
    settings =
        settings.plusInterceptor(
            new Interceptor() {
              @Override
              public CompletionStage<?> handle(
                  String source, Delivery<?> delivery, Callable<CompletionStage<?>> next)
                  throws Exception {
                return around.handle(delivery, next);
              }
            });
  }

  @ParameterizedTest
  @EnumSource(names = {"BATCH", "ORDERED_BATCH", "NON_BLOCKING"})
  void interceptorThatDropsTheStage_hidesNoFailure(Form form) {
    intercept(
        (delivery, next) -> {
          next.call();
          return CompletableFuture.completedFuture(null);
        });
    Set<String> handled = new HashSet<>();
    Consumer<Delivery<String>> handler =
        each -> {
          if (each.attempt() == 1) {
            throw new IllegalStateException("caused by the test");
          }
          handled.add(each.value());
        };

    if (form == Form.NON_BLOCKING) {
      consumerOf(MESSAGES)
          .startNonBlocking(
              each -> CompletableFuture.runAsync(() -> handler.accept(each), Time::inBackground));
    } else {
      form.start(consumerOf(MESSAGES), handler);
    }

    assertThat(Time.within(60, () -> stored("in").isEmpty() && handled.size() == MESSAGES))
        .isTrue();
  }

  @Test
  void interceptorOfAnOrderedHandler_doesNotGoOnAfterAFailedPublish() {
    Set<Object> done = new HashSet<>();
    intercept(
        (delivery, next) -> {
          if (done.contains(delivery.value())) {
            return CompletableFuture.completedFuture(null);
          }
          CompletionStage<?> stage = next.call();
          done.add(delivery.value());
          return stage;
        });
    Publisher<String> out = output();
    time.broker.setFull(true);

    Form.ORDERED.start(consumerOf(MESSAGES), each -> out.publishAsync(each.value()));

    Time.sleep(5);
    time.broker.setFull(false);
    assertThat(Time.within(60, () -> stored("out").equals(texts(MESSAGES)))).isTrue();
  }

  @ParameterizedTest
  @EnumSource(names = {"PLAIN", "ORDERED", "NON_BLOCKING"})
  void interceptorThatAcknowledgesBeforeItKnowsTheResult_losesNothing(Form form) {
    intercept(
        (delivery, next) -> {
          CompletionStage<?> stage = next.call();
          delivery.ack();
          return stage;
        });
    Publisher<String> out = output();
    time.broker.delayConfirms(0.05);
    time.broker.setFull(true);

    form.start(consumerOf(MESSAGES), each -> out.publishAsync(each.value()));

    Time.sleep(5);
    time.broker.setFull(false);
    assertThat(Time.within(60, () -> stored("out").size() == MESSAGES)).isTrue();
  }

  @ParameterizedTest
  @EnumSource
  void callbackOfTheHandler_cannotAcknowledge_whileAnInterceptorLooksAtTheFailure(Form form) {
    intercept((delivery, next) -> next.call().whenComplete((value, failure) -> Time.sleep(0.5)));
    Publisher<String> out = output();
    time.broker.delayConfirms(0.05);
    time.broker.setFull(true);

    form.start(
        consumerOf(1),
        each -> out.publishAsync(each.value()).thenRun(() -> Time.sleep(0.1)).thenRun(each::ack));

    Time.sleep(5);
    time.broker.setFull(false);
    assertThat(Time.within(60, () -> stored("out").size() == 1)).isTrue();
    Time.sleep(1);
  }

  @ParameterizedTest
  @EnumSource
  void handlerAndInterceptor_getEqualDeliveries(Form form) {
    Set<Delivery<?>> intercepted = new HashSet<>();
    List<Boolean> found = new ArrayList<>();
    intercept(
        (delivery, next) -> {
          intercepted.add(delivery);
          return next.call();
        });

    form.start(consumerOf(MESSAGES), each -> found.add(intercepted.remove(each)));

    Time.sleep(1);
    assertThat(found).hasSize(MESSAGES).containsOnly(true);
  }

  /** Far fewer messages than the usual ceiling hold 8 MiB. */
  @Test
  void silentOutput_stopsTheConsumerAtItsCeilingInBytes() {
    output = time.broker.connect();
    Publisher<byte[]> out = output.publisher("out").open();
    output.network.stall(20);
    AtomicInteger calls = new AtomicInteger();
    byte[] result = new byte[256 << 10];

    consumerOf(200)
        .concurrency(1)
        .start(
            each -> {
              calls.incrementAndGet();
              out.publishAsync(result);
            });

    Time.sleep(10);
    assertThat(calls).hasValueBetween(32, 40);
    assertThat(Time.within(120, () -> stored("in").isEmpty())).isTrue();
  }

  /** An executor that helps out while it waits, like a {@code ForkJoinPool}, can nest handlers. */
  @Test
  void handlerInsideAnother_leavesLaterPublishesToTheOuterOne() {
    Publisher<String> closed = closedOutput();
    CompletableFuture<Runnable> inner = new CompletableFuture<>();
    AtomicInteger innerCalls = new AtomicInteger();
    time.broker.store("inner", Message.of(new byte[1]));
    time.broker
        .connect()
        .consumer("inner")
        .executor(
            task -> {
              if (!inner.complete(task)) {
                task.run();
              }
            })
        .start(each -> innerCalls.incrementAndGet());
    Time.sleep(1);

    consumerOf(1)
        .maxAttempts(1)
        .deadLetter("dead")
        .start(
            each -> {
              inner.join().run();
              closed.publishAsync(each.value());
            });

    Time.sleep(5);
    assertThat(innerCalls).hasValue(1);
    assertThat(stored("dead")).containsExactly("0");
  }
}
