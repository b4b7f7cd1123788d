package io.floatvalve.spring;

import static java.time.Duration.ofMinutes;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import jakarta.annotation.PreDestroy;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

/** Beans publish while Spring destroys them, which it does in the reverse order of creation. */
@NeedsRabbit
final class ShutdownOrderTest {
  private final AnnotationConfigApplicationContext context =
      new AnnotationConfigApplicationContext();
  private final String queue = "orders-" + UUID.randomUUID();
  private final AtomicInteger confirmed = new AtomicInteger();
  private final AtomicInteger saved = new AtomicInteger();
  private final WaitingPool pool = new WaitingPool();
  private volatile boolean storeClosed;
  private FaultProxy proxy;
  private RabbitMessaging messaging;
  private Publisher<String> publisher;

  private static final class WaitingPool extends ThreadPoolTaskExecutor {
    private static final long serialVersionUID = 1;

    final transient CompletableFuture<Void> destroying = new CompletableFuture<>();
    boolean endedInTime;

    WaitingPool() {
      setWaitForTasksToCompleteOnShutdown(true);
      setAwaitTerminationSeconds(60);
    }

    @Override
    public void destroy() {
      destroying.complete(null);
      super.destroy();
      endedInTime = getThreadPoolExecutor().isTerminated();
    }
  }

  record AnnotatedBean(Runnable lastWork) {
    @PreDestroy
    void finish() {
      lastWork.run();
    }
  }

  @BeforeEach
  void connect(RabbitNode node) throws IOException {
    proxy = node.openProxy();
    messaging = RabbitMessaging.create("amqp://127.0.0.1:" + proxy.port());
    messaging.declare(queue);
    publisher = messaging.publisher(queue, Codec.text()).timeout(ofMinutes(10)).open();
  }

  @AfterEach
  void close() {
    context.close();
    proxy.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"messaging pool database", "pool messaging database", "pool messaging"})
  void jobsOfAWaitingPool_canPublish(String order) {
    start(order, "25s");
    submitJobs(60);

    context.close();

    assertThat(confirmed).hasValue(60);
  }

  @ParameterizedTest
  @ValueSource(strings = {"farewell", "closeable", "annotated"})
  void beanThatIsOlderThanTheDatabase_canPublish(String bean) {
    start("messaging " + bean + " database", "25s");

    context.close();

    assertThat(confirmed).hasValue(20);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "messaging pool database farewell",
        "messaging database farewell pool",
        "messaging farewell pool database",
        "pool database farewell messaging"
      })
  void inAnOutage_callbacksSaveEveryMessage(String order) {
    start(order, "300ms");
    proxy.stall();
    submitJobs(60);

    context.close();

    assertThat(saved).hasValue(80);
  }

  @Test
  void waitsBetweenBeans_doNotUseUpTheCloseTimeout() {
    start("pool file blockedCallback slowCallback messaging", "25s");
    submitJobs(60);

    context.close();

    assertThat(confirmed).hasValue(60);
  }

  @Test
  void inAnOutage_callbacksOfTheLastJobsCanSaveToAnOlderBean() {
    start("messaging file pool database", "300ms");
    proxy.stall();
    submitJobs(20);

    context.close();

    assertThat(saved).hasValue(20);
  }

  @Test
  void inAnOutage_callbacksOfADestroyMethodCanSaveToAnOlderBean() {
    start("messaging file farewell database", "300ms");
    proxy.stall();

    context.close();

    assertThat(saved).hasValue(20);
  }

  @Test
  void afterASlowCallback_callbacksOfTheLastJobsCanStillSave() {
    start("messaging file pool slowCallback database", "10s");
    pool.execute(
        () -> {
          pool.destroying.join();
          proxy.stall();
          publish(20);
        });

    context.close();

    assertThat(saved).hasValue(20);
  }

  /** Spring 6 does this when a listener of {@code ContextRefreshedEvent} throws. */
  @Test
  void destructionWithoutAStop_stillClosesTheDatabaseLast() {
    start("messaging database", "300ms");
    proxy.stall();
    publish(20);

    context.getBeanFactory().destroySingletons();

    assertThat(saved).hasValue(20);
  }

  @ParameterizedTest
  @ValueSource(strings = {"300ms", "70s"})
  void inAnOutage_blockedJobsEndWhileTheirPoolStillWaits(String closeTimeout) {
    start("messaging pool database", closeTimeout);
    proxy.stall();
    pool.execute(pool.destroying::join);
    for (int i = 0; i < 60; i++) {
      pool.execute(() -> countOrSave(publisher.publishAsync("a").join()));
    }

    context.close();

    assertThat(pool.endedInTime).isTrue();
    assertThat(saved).hasValue(60);
  }

  @ParameterizedTest
  @ValueSource(strings = {"messaging pool lastJob database", "pool lastJob messaging"})
  void bean_canStillUseAnOlderPool(String order) {
    start(order, "25s");

    context.close();

    assertThat(confirmed).hasValue(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"pool messaging database", "messaging pool database"})
  void callbacks_canRunOnAWaitingPool(String order) {
    start(order, "300ms");
    proxy.stall();
    var unused = publisher.publishAsync("a").thenAcceptAsync(this::countOrSave, pool);

    context.close();

    assertThat(saved).hasValue(1);
  }

  @Test
  void requestWithoutAReply_failsBeforeTheDatabaseCloses() {
    start("messaging database", "300ms");
    var requester = messaging.requester(queue, Codec.text(), Codec.text()).open();
    var unused = requester.requestAsync("a").whenComplete((reply, failure) -> save());

    context.close();

    assertThat(saved).hasValue(1);
  }

  @Test
  void callbackOfAnOpenRequest_canRunOnAnOlderPool() {
    start("pool messaging", "25s");
    var requester = messaging.requester(queue, Codec.text(), Codec.text()).open();
    var unused = requester.requestAsync("a").whenCompleteAsync((reply, failure) -> save(), pool);

    context.close();

    assertThat(saved).hasValue(1);
  }

  private void start(String order, String closeTimeout) {
    TestPropertyValues.of("floatvalve.close-timeout=" + closeTimeout).applyTo(context);
    for (String name : order.split(" ", -1)) {
      switch (name) {
        case "messaging" -> context.registerBean(name, Messaging.class, () -> messaging);
        case "pool" -> context.registerBean(name, WaitingPool.class, () -> pool);
        case "database" -> context.registerBean(name, DataSource.class, this::database);
        case "file" ->
            context.registerBean(name, DisposableBean.class, () -> () -> storeClosed = true);
        case "closeable" ->
            context.registerBean(name, AutoCloseable.class, () -> () -> publish(20));
        case "annotated" ->
            context.registerBean(
                name, AnnotatedBean.class, () -> new AnnotatedBean(() -> publish(20)));
        case "slowCallback" ->
            publishAtDestruction(
                name, () -> new CompletableFuture<>().completeOnTimeout("", 4, SECONDS).join());
        case "blockedCallback" -> publishAtDestruction(name, pool.destroying::join);
        case "lastJob" ->
            context.registerBean(name, DisposableBean.class, () -> () -> submitJobs(1));
        default -> context.registerBean(name, DisposableBean.class, () -> () -> publish(20));
      }
    }
    context.register(FloatvalveAutoConfiguration.class);
    context.refresh();
  }

  private void submitJobs(int count) {
    pool.execute(pool.destroying::join);
    for (int i = 0; i < count; i++) {
      pool.execute(() -> publish(1));
    }
  }

  private void publish(int count) {
    for (int i = 0; i < count; i++) {
      var unused = publisher.publishAsync("a").thenAccept(this::countOrSave);
    }
  }

  private void publishAtDestruction(String name, Runnable callback) {
    DisposableBean bean =
        () -> {
          proxy.stall(); // so that the callback cannot run on this thread
          var unused = publisher.publishAsync("a").thenRun(callback);
          proxy.unstall();
        };
    context.registerBean(name, DisposableBean.class, () -> bean);
  }

  private void countOrSave(PublishOutcome outcome) {
    if (outcome instanceof PublishOutcome.Confirmed) {
      confirmed.incrementAndGet();
    } else {
      save();
    }
  }

  private void save() {
    if (!storeClosed) {
      saved.incrementAndGet();
    }
  }

  private DataSource database() {
    Object identity = new Object();
    return (DataSource)
        Proxy.newProxyInstance(
            getClass().getClassLoader(),
            new Class<?>[] {DataSource.class, AutoCloseable.class},
            (self, method, arguments) -> {
              if (!method.getName().equals("close")) {
                return method.invoke(identity, arguments);
              }
              storeClosed = true;
              return null;
            });
  }
}
