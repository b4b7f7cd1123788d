package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.ListenerService.SIMPLE;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.amqp.core.AcknowledgeMode;
import org.springframework.amqp.core.AnonymousQueue;
import org.springframework.amqp.core.BatchMessageListener;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.rabbit.transaction.RabbitTransactionManager;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.util.StringUtils;
import org.springframework.util.backoff.FixedBackOff;

/**
 * Each setting of Spring's container and factory is honoured, or leaves the listener with Spring.
 */
@NeedsRabbit
@ExtendWith(OutputCaptureExtension.class)
final class SwitchedSettingsTest extends SwitchFixture {
  private static final Map<String, ListenerService.Customizer> STAYING =
      Map.ofEntries(
          Map.entry("acknowledgeMode", c -> c.setAcknowledgeMode(AcknowledgeMode.MANUAL)),
          Map.entry("autoDeclare", c -> c.setAutoDeclare(false)),
          Map.entry("batchSize", c -> c.setBatchSize(2)),
          Map.entry("channelTransacted", c -> c.setChannelTransacted(true)),
          Map.entry("consumeDelay", c -> c.setConsumeDelay(1)),
          Map.entry("consumerArguments", c -> c.setConsumerArguments(Map.of("x-priority", 1))),
          Map.entry("consumerTagStrategy", c -> c.setConsumerTagStrategy(name -> "tag")),
          Map.entry("declarationRetries", c -> c.setDeclarationRetries(1)),
          Map.entry("exclusive", c -> c.setExclusive(true)),
          Map.entry("failedDeclarationRetryInterval", c -> c.setFailedDeclarationRetryInterval(1)),
          Map.entry("forceCloseChannel", c -> c.setForceCloseChannel(false)),
          Map.entry("globalQos", c -> c.setGlobalQos(true)),
          Map.entry("idleEventInterval", c -> c.setIdleEventInterval(1_000)),
          Map.entry("messageAckListener", c -> c.setMessageAckListener((ok, tag, cause) -> {})),
          Map.entry("mismatchedQueuesFatal", c -> c.setMismatchedQueuesFatal(true)),
          Map.entry("noLocal", c -> c.setNoLocal(true)),
          Map.entry("phase", c -> c.setPhase(1)),
          Map.entry("prefetchCount", c -> c.setPrefetchCount(0)),
          Map.entry("recoveryBackOff", c -> c.setRecoveryBackOff(new FixedBackOff(1, 1))),
          Map.entry("recoveryInterval", c -> c.setRecoveryInterval(1)),
          Map.entry("retryDeclarationInterval", c -> c.setRetryDeclarationInterval(1)));

  /** They stay because of what they imply, or matter only to a listener that stays. */
  private static final String STAYING_INDIRECTLY =
      """
      alwaysRequeueWithTxManagerRollback batchListener batchReceiveTimeout consumerBatchEnabled
      enforceImmediateAckForManual exclusiveConsumerExceptionLogger lookupKeyQualifier
      transactionAttribute transactionManager
      """;

  /** Spring applies them in code that also runs for a switched listener. */
  private static final String APPLIED_BY_SPRING =
      """
      acknowledgeOnError adviceChain afterReceivePostProcessors amqpAdmin applicationContext
      applicationEventPublisher autoStartup batchingStrategy beanName beforeSendReplyPostProcessors
      containerCustomizer deBatchingEnabled errorHandler errorHandlerLoggerName exposeListenerChannel
      listenerId messageConverter messageListener micrometerEnabled micrometerTags
      observationConvention observationEnabled replyPostProcessorProvider replyRecoveryCallback
      retryTemplate statefulRetryFatalWithNullMessageId
      """;

  private static final String APPLIED_BY_FLOATVALVE =
      """
      concurrency concurrentConsumers connectionFactory defaultRequeueRejected javaLangErrorHandler
      maxConcurrentConsumers messagePropertiesConverter queueNames queues shutdownTimeout taskExecutor
      """;

  /** The Javadoc of the factory names them among the differences. */
  private static final String DIFFERENT =
      """
      consecutiveActiveTrigger consecutiveIdleTrigger consumerStartTimeout forceStop immediateScaleDown
      missingQueuesFatal possibleAuthenticationFailureFatal receiveTimeout startConsumerMinInterval
      stopConsumerMinInterval
      """;

  @Test
  void eachSetter_isKnown() throws IOException {
    Set<String> known = new TreeSet<>(STAYING.keySet());
    known.addAll(
        List.of(
            (STAYING_INDIRECTLY + APPLIED_BY_SPRING + APPLIED_BY_FLOATVALVE + DIFFERENT)
                .split("\\s+")));

    assertThat(
            Stream.of(
                    SimpleMessageListenerContainer.class,
                    SimpleRabbitListenerContainerFactory.class)
                .flatMap(type -> Stream.of(type.getMethods()))
                .map(Method::getName)
                .filter(name -> name.startsWith("set") && !name.startsWith("setup"))
                .map(name -> StringUtils.uncapitalize(name.substring(3))))
        .isSubsetOf(known);
    Path starter = Path.of("../../../../sdk-spring/src/main/java/io/floatvalve/spring");
    assertThat(Files.readString(starter.resolve("FloatvalveListenerContainerFactory.java")))
        .contains(STAYING.keySet())
        .contains(DIFFERENT.split("\\s+"));
  }

  @Test
  void unsupportedSetting_leavesTheListenerWithSpring_andIsNamed(CapturedOutput log)
      throws Exception {
    var anonymous = new AnonymousQueue();
    var service = service(true).withBean(Queue.class, () -> anonymous).start();
    var elsewhere = new CachingConnectionFactory(broker.host(), broker.port());
    try (var proxy = FaultProxy.to(broker.host(), broker.port())) {
      elsewhere.setAddresses(proxy.host() + ":" + proxy.port());
      Map<String, ListenerService.Customizer> all = new TreeMap<>(STAYING);
      all.put(
          "sets channelTransacted",
          c -> c.setTransactionManager(new RabbitTransactionManager(c.getConnectionFactory())));
      all.put(
          "takes batches",
          c -> {
            c.setConsumerBatchEnabled(true);
            c.setMessageListener((BatchMessageListener) batch -> calls.add("batch"));
          });
      all.put("auto-delete", c -> c.addQueues(anonymous));
      all.put("floatvalve.uri does not name", c -> c.setConnectionFactory(elsewhere));
      for (var each : all.entrySet()) {
        int before = log.length();
        handleOneMessage(service, each.getValue());
        assertThat(log.toString().substring(before))
            .containsPattern("stays with Spring.*" + each.getKey());
      }
    } finally {
      elsewhere.destroy();
    }
  }

  private void handleOneMessage(ListenerService service, ListenerService.Customizer setting)
      throws Exception {
    String own = client.declare("q" + UUID.randomUUID(), Map.of());
    var container =
        service
            .context
            .getBean(SimpleRabbitListenerContainerFactory.class)
            .createListenerContainer();
    container.setQueueNames(own);
    container.setReceiveTimeout(10);
    container.setMessageListener(message -> calls.add(own));
    setting.configure(container);
    calls.clear();
    client.send(own, List.of("a"));
    container.start();
    try {
      awaitCalls(1);
      assertThat(service.floatvalveConsumes(own)).isFalse();
    } finally {
      container.stop();
    }
  }

  @Test
  void missingQueue_leavesTheListenerWithSpring_untilItsNextStart(CapturedOutput log)
      throws Exception {
    String late = queue + ".late";
    var service =
        service(true)
            .with(SIMPLE + "missing-queues-fatal=false", SIMPLE + "auto-startup=false")
            .start(queue + "," + late, calls::add);
    var start = CompletableFuture.runAsync(service.container()::start);
    eventually().untilAsserted(() -> assertThat(log).containsPattern("stays with Spring.*" + late));
    assertThat(service.floatvalveConsumes(queue)).isFalse();
    client.send(client.declare(late, Map.of()), List.of("a"));
    start.join();
    awaitCalls(1);

    service.container().stop();
    service.container().start();
    assertThat(service.floatvalveConsumes(late)).isTrue();
  }
}
