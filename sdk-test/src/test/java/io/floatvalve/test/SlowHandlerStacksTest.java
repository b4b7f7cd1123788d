package io.floatvalve.test;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code explain()} says where slow handlers wait. */
@Tag("slow")
final class SlowHandlerStacksTest {
  private final InMemoryMessaging messaging = InMemoryMessaging.create();
  private final CompletableFuture<Object> end = new CompletableFuture<>();
  private final AtomicInteger calls = new AtomicInteger();
  private final AtomicInteger stacks = new AtomicInteger();

  @AfterEach
  void close() {
    end.complete("end");
    messaging.close();
  }

  private void hang(Object work) {
    calls.incrementAndGet();
    assertThat(end.join()).isNotSameAs(work);
  }

  /** Like a virtual thread, it has no name. */
  private void startCountingThread(Runnable task) {
    new Thread(task, "") {
      @Override
      public StackTraceElement[] getStackTrace() {
        stacks.incrementAndGet();
        return super.getStackTrace();
      }
    }.start();
  }

  private void publish(int count, String text) {
    messaging.publisher("orders", Codec.text()).open().publishAll(Collections.nCopies(count, text));
  }

  private void awaitSample(String headline) {
    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.explain())
                    .containsOnlyOnce(headline + " in CompletableFuture.join")
                    .contains("SlowHandlerStacksTest.hang(SlowHandlerStacksTest.java:"));
  }

  @Test
  void onlyExplain_takesStacks_andOnlyEight() {
    publish(100, "order");
    messaging.consumer("orders").executor(this::startCountingThread).start(this::hang);
    eventually()
        .until(() -> calls.get() == 16 && messaging.health().toString().contains("handler-slow"));
    assertThat(messaging.metrics()).isNotEmpty();
    assertThat(stacks).hasValue(0);

    eventually().until(() -> messaging.explain().contains("sampled"));

    assertThat(stacks).hasValue(8);
    awaitSample("8 of 8 sampled handlers wait");
  }

  @Test
  void callThatIsNotSlow_isNotSampled() {
    publish(1, "order");
    messaging.consumer("orders").executor(this::startCountingThread).start(this::hang);
    eventually().until(() -> calls.get() == 1);

    assertThat(messaging.explain()).doesNotContain("sampled");
    assertThat(stacks).hasValue(0);
  }

  @Test
  void batch_countsAsOneHandler() {
    publish(100, "order");
    messaging.consumer("orders").concurrency(2).startBatch(10, Duration.ofMillis(100), this::hang);

    awaitSample("2 of 2 sampled handlers wait");
  }

  @Test
  void oneStuckCall_inAThreadWithoutAName_isASlowHandler() {
    messaging
        .consumer("orders", Codec.text())
        .executor(this::startCountingThread)
        .start(
            delivery -> {
              if (delivery.value().equals("stuck")) {
                hang(delivery);
              }
            });
    publish(500, "quick");
    messaging.awaitIdle();

    publish(1, "stuck");

    awaitSample("1 of 1 sampled handler waits");
    assertThat(messaging.health().toString()).doesNotContain("not-acknowledged");
  }

  @Test
  void handlerThatIgnoresItsTimeout_isSampled() {
    publish(1, "order");
    messaging
        .consumer("orders")
        .concurrency(1)
        .handlerTimeout(Duration.ofMillis(100))
        .start(this::hang);

    awaitSample("1 of 1 sampled handler waits");
  }

  @Test
  void callsThatWereAlwaysLong_areSampled() {
    publish(100, "order");
    messaging
        .consumer("orders")
        .concurrency(1)
        .start(delivery -> end.copy().completeOnTimeout("late", 2, TimeUnit.SECONDS).join());

    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.explain())
                    .contains("raise concurrency", "waits in CompletableFuture.join"));
  }

  private final class Billing implements Consumer<Object> {
    @Override
    public void accept(Object work) {
      hang(work);
    }
  }

  @Test
  @SuppressWarnings("unchecked") // a proxy has only the raw type
  void proxyOfAnInterface_isSkipped() {
    publish(100, "order");
    var proxy =
        (Consumer<Object>)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Consumer.class},
                (self, method, arguments) -> method.invoke(new Billing(), arguments));
    messaging.consumer("orders").start(proxy::accept);

    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.explain())
                    .contains("in the handler " + Billing.class.getName() + ".accept("));
  }
}
