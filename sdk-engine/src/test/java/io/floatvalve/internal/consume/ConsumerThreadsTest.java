package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.internal.MessagingSettings;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the threads on which handlers run. */
final class ConsumerThreadsTest extends ConsumerFixture {
  private final List<ExecutorService> pools = new ArrayList<>();

  @AfterEach
  void stopPools() {
    pools.forEach(ExecutorService::shutdownNow);
  }

  private ExecutorService stoppedAfterTheTest(ExecutorService pool) {
    pools.add(pool);
    return pool;
  }

  private static MessageConsumer start(
      ConsumerBuilder<byte[]> builder, boolean batches, Callable<?> work) {
    return batches
        ? builder.startBatch(2, Duration.ZERO, batch -> work.call())
        : builder.start(delivery -> work.call());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void consumerWithABacklog_sharesItsExecutor(boolean batches) {
    ExecutorService pool = stoppedAfterTheTest(Executors.newFixedThreadPool(8));
    Set<Thread> used = ConcurrentHashMap.newKeySet();
    broker.publish(2_000);
    start(
        consumer().executor(pool).prefetch(1_000),
        batches,
        () -> {
          Thread.sleep(2);
          broker.publish(2); // the backlog never ends
          return used.add(Thread.currentThread());
        });
    await().atMost(LIMIT).until(() -> used.size() == 8);
    FakeConsumeBroker otherBroker = new FakeConsumeBroker();

    try (Messaging other = new SimulatedMessaging(otherBroker, MessagingSettings.DEFAULTS)) {
      other.consumer("other").executor(pool).start(delivery -> {});
      otherBroker.publish(20);

      await().atMost(LIMIT).until(() -> otherBroker.acked().size() == 20);
      int before = broker.acked().size();
      await().atMost(LIMIT).until(() -> broker.acked().size() > before + 100);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callerRunsPolicy_runsNoHandlerOnTheReaderOrTheTimer(boolean batches) throws Exception {
    ExecutorService pool =
        stoppedAfterTheTest(
            new ThreadPoolExecutor(
                1,
                1,
                0,
                TimeUnit.SECONDS,
                new SynchronousQueue<>(),
                new ThreadPoolExecutor.CallerRunsPolicy()));
    Semaphore occupied = new Semaphore(0);
    pool.execute(occupied::acquireUninterruptibly);
    Semaphore submitted = new Semaphore(0);
    Set<String> threads = ConcurrentHashMap.newKeySet();
    start(
        consumer()
            .executor(
                task -> {
                  pool.execute(task);
                  submitted.release();
                }),
        batches,
        () -> threads.add(Thread.currentThread().getName()));

    submitted.drainPermits();
    broker.publish(50);
    await().atMost(LIMIT).until(() -> !threads.isEmpty() || submitted.availablePermits() > 2);
    occupied.release();

    awaitAcked(50);
    assertThat(threads)
        .doesNotContain("fake-client", "floatvalve-consumers", Thread.currentThread().getName());
  }

  /** The consumers share their threads, so a thread cannot just inherit the class loader. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void handler_hasTheContextClassLoaderOfStart(boolean batches) {
    for (int i = 0; i < 3; i++) {
      assertHandlersSeeTheLoaderOfStart(consumer(), batches);
    }
  }

  @Test
  void threadOfAnExecutor_getsItsClassLoaderBack() throws Exception {
    ExecutorService pool = stoppedAfterTheTest(Executors.newSingleThreadExecutor());
    Callable<ClassLoader> loader = () -> Thread.currentThread().getContextClassLoader();
    ClassLoader own = pool.submit(loader).get();

    assertHandlersSeeTheLoaderOfStart(consumer().executor(pool), false);

    assertThat(pool.submit(loader).get()).isSameAs(own);
  }

  private void assertHandlersSeeTheLoaderOfStart(ConsumerBuilder<byte[]> builder, boolean batches) {
    ClassLoader original = Thread.currentThread().getContextClassLoader();
    ClassLoader ofStart = new ClassLoader(original) {};
    Set<ClassLoader> seen = ConcurrentHashMap.newKeySet();
    MessageConsumer consumer;
    Thread.currentThread().setContextClassLoader(ofStart);
    try {
      consumer =
          start(builder, batches, () -> seen.add(Thread.currentThread().getContextClassLoader()));
    } finally {
      Thread.currentThread().setContextClassLoader(original);
    }
    int before = broker.acked().size();
    broker.publish(50);
    awaitAcked(before + 50);
    consumer.close();
    assertThat(seen).containsExactly(ofStart);
  }
}
