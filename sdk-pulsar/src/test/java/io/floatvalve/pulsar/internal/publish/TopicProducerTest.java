package io.floatvalve.pulsar.internal.publish;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.util.Ticker;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.HashingScheme;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.MessageRoutingMode;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.TypedMessageBuilder;
import org.apache.pulsar.common.schema.SchemaType;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Checks how the answers of Pulsar's producer are reported to the engine, with and without a lost
 * connection.
 */
final class TopicProducerTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final ScheduledExecutorService scheduler = Executors.newSingleThreadScheduledExecutor();
  private final FakeProducer producer = new FakeProducer();
  private final List<String> reports = new CopyOnWriteArrayList<>();

  @AfterEach
  void stopScheduler() {
    scheduler.shutdownNow();
  }

  /** A Pulsar producer with only the methods that {@link TopicProducer} uses. */
  private static final class FakeProducer {
    final Queue<CompletableFuture<MessageId>> sent = new ConcurrentLinkedQueue<>();
    volatile boolean connected = true;
    volatile long lastSentMillis;
    volatile long lostAtMillis;
    volatile boolean closed;

    void loseConnection() {
      connected = false;
      lostAtMillis = System.currentTimeMillis();
    }

    @SuppressWarnings("unchecked")
    Producer<byte[]> asProducer() {
      return (Producer<byte[]>)
          Proxy.newProxyInstance(
              FakeProducer.class.getClassLoader(),
              new Class<?>[] {Producer.class},
              (self, method, arguments) ->
                  switch (method.getName()) {
                    case "newMessage" -> message();
                    case "isConnected" -> connected;
                    case "getNumOfPartitions" -> 0;
                    case "getLastDisconnectedTimestamp" -> lostAtMillis;
                    case "getTopic", "getProducerName" -> "fake";
                    case "closeAsync" -> {
                      closed = true;
                      yield CompletableFuture.completedFuture(null);
                    }
                    default -> throw new UnsupportedOperationException(method.getName());
                  });
    }

    private Object message() {
      return Proxy.newProxyInstance(
          FakeProducer.class.getClassLoader(),
          new Class<?>[] {TypedMessageBuilder.class},
          (self, method, arguments) -> {
            if (!method.getName().equals("sendAsync")) {
              return self;
            }
            CompletableFuture<MessageId> answer = new CompletableFuture<>();
            lastSentMillis = System.currentTimeMillis();
            sent.add(answer);
            return answer;
          });
    }
  }

  @SuppressWarnings("NullAway") // the builder is only used to create the producer
  private static ProducerSettings.ConfiguredBuilder configuredBuilder(PartitionRouter router) {
    return new ProducerSettings.ConfiguredBuilder(
        null, router, true, false, new PartitionProducers(), SchemaType.BYTES);
  }

  private TopicProducer link() {
    PartitionRouter router =
        new PartitionRouter(
            MessageRoutingMode.RoundRobinPartition, HashingScheme.JavaStringHash, true, 1);
    return new TopicProducer(
        producer.asProducer(),
        configuredBuilder(router),
        CompletableFuture::new,
        new RecordingListener(),
        scheduler,
        new Ticker(
            scheduler,
            Duration.ofMillis(50),
            Duration.ofMillis(50),
            Duration.ofMillis(500),
            bug -> reports.add(bug.toString())));
  }

  /** Records what is reported to the engine. */
  private final class RecordingListener implements PublishLink.Listener {
    @Override
    public void confirmed(long sequence, boolean upTo, @Nullable Object receipt) {
      reports.add("message " + sequence + " confirmed");
    }

    @Override
    public void nacked(long sequence, boolean upTo, @Nullable String reason) {
      reports.add("message " + sequence + " nacked: " + reason);
    }

    @Override
    public void returned(
        long sequence, int replyCode, String replyText, String exchange, String routingKey) {
      reports.add("returned");
    }

    @Override
    public void blocked(String reason) {
      reports.add("blocked");
    }

    @Override
    public void unblocked() {
      reports.add("unblocked");
    }

    @Override
    public void notSent(long sequence, PublishLink.Unsent why, String detail) {
      reports.add("message " + sequence + " not sent: " + why);
    }

    @Override
    public void outcomeUnknown(long sequence, String detail) {
      reports.add("message " + sequence + ": outcome unknown");
    }

    @Override
    public void disconnected(String detail) {
      reports.add("disconnected");
    }

    @Override
    public void reconnected() {
      reports.add("reconnected");
    }

    @Override
    public void lost(boolean connection, String detail) {
      reports.add("lost");
    }
  }

  /** An exception of Pulsar's producer, and the expected report to the engine. */
  private enum Failure {
    QUOTA(
        new PulsarClientException.ProducerBlockedQuotaExceededException("quota"),
        "message 1 nacked: "),
    NOT_ALLOWED(new PulsarClientException.NotAllowedException("no"), "message 1 nacked: "),
    AUTHORIZATION(new PulsarClientException.AuthorizationException("no"), "message 1 nacked: "),
    FENCED(new PulsarClientException.ProducerFencedException("fenced"), "message 1 nacked: "),
    TERMINATED(new PulsarClientException.TopicTerminatedException("ended"), "message 1 nacked: "),
    TOO_LARGE(
        new PulsarClientException.InvalidMessageException("large"),
        "message 1 not sent: TOO_LARGE"),
    CRYPTO(new PulsarClientException.CryptoException("no key"), "message 1 not sent: INVALID"),
    QUEUE(
        new PulsarClientException.ProducerQueueIsFullError("full"), "message 1 not sent: NO_ROOM"),
    MEMORY(
        new PulsarClientException.MemoryBufferIsFullError("full"), "message 1 not sent: NO_ROOM"),
    TIMEOUT(new PulsarClientException.TimeoutException("late"), "message 1: outcome unknown"),
    UNKNOWN(new IllegalStateException("not a PulsarClientException"), "message 1: outcome unknown");

    @SuppressWarnings("ImmutableEnumChecker") // no test changes the exception
    private final Exception cause;

    private final String expectedReport;

    Failure(Exception cause, String expectedReport) {
      this.cause = cause;
      this.expectedReport = expectedReport;
    }
  }

  private CompletableFuture<MessageId> sendMessage(TopicProducer link) {
    link.send(1, Message.of(new byte[1]));
    return producer.sent.remove();
  }

  /** Pulsar's producer reports the time of a connection loss in whole milliseconds. */
  private static void awaitNextMillisecond() {
    long now = System.currentTimeMillis();
    eventually().atMost(TIMEOUT).until(() -> System.currentTimeMillis() > now);
  }

  @ParameterizedTest
  @EnumSource(Failure.class)
  void exceptionOfPulsarsProducer_isReported(Failure failure) {
    CompletableFuture<MessageId> answer = sendMessage(link());

    answer.completeExceptionally(failure.cause);

    assertThat(reports.get(0)).startsWith(failure.expectedReport);
    assertThat(reports.get(0)).matches(call -> !call.contains("nacked") || call.length() > 21);
  }

  @ParameterizedTest
  @EnumSource(Failure.class)
  void outcomeIsUnknown_ifAMessageFailsAfterAConnectionLoss(Failure failure) {
    CompletableFuture<MessageId> answer = sendMessage(link());
    producer.loseConnection();

    answer.completeExceptionally(failure.cause);

    assertThat(reports)
        .contains("message 1: outcome unknown")
        .noneMatch(call -> call.contains("nacked"));
  }

  @ParameterizedTest
  @EnumSource(Failure.class)
  void failureOfAMessageSentAfterAConnectionLoss_isReported(Failure failure) {
    TopicProducer link = link();
    producer.loseConnection();
    awaitNextMillisecond();
    CompletableFuture<MessageId> answer = sendMessage(link);

    answer.completeExceptionally(failure.cause);

    assertThat(reports).anyMatch(call -> call.startsWith(failure.expectedReport));
  }

  @ParameterizedTest
  @EnumSource(names = {"FENCED", "TERMINATED"})
  void permanentRejection_closesTheProducer_afterReportingFailures(Failure failure) {
    TopicProducer link = link();
    CompletableFuture<MessageId> answer = sendMessage(link);
    link.send(2, Message.of(new byte[1]));

    answer.completeExceptionally(failure.cause);
    producer.sent.remove().completeExceptionally(failure.cause);

    eventually().atMost(TIMEOUT).until(() -> producer.closed);
    assertThat(reports).hasSize(3).last().isEqualTo("lost");
    assertThat(reports.get(1)).startsWith("message 2 nacked");
  }

  @Test
  void producerClosedByPulsarsClient_isReportedAsLost() {
    CompletableFuture<MessageId> answer = sendMessage(link());

    answer.completeExceptionally(new PulsarClientException.AlreadyClosedException("gone"));

    assertThat(reports).containsExactly("lost");
    assertThat(producer.closed).isTrue();
  }

  private static MessageId messageId(long entry) {
    return (MessageIdAdv)
        Proxy.newProxyInstance(
            TopicProducerTest.class.getClassLoader(),
            new Class<?>[] {MessageIdAdv.class},
            (self, method, arguments) ->
                switch (method.getName()) {
                  case "getEntryId" -> entry;
                  case "toString" -> "1:" + entry;
                  default -> throw new UnsupportedOperationException(method.getName());
                });
  }

  @Test
  void messageDroppedAsDuplicate_isConfirmedOnlyIfItWasResent() {
    TopicProducer link = link();
    CompletableFuture<MessageId> named = sendMessage(link);
    named.complete(messageId(7));
    CompletableFuture<MessageId> another = sendMessage(link);
    another.complete(messageId(-1));
    CompletableFuture<MessageId> again = sendMessage(link);
    awaitNextMillisecond();
    producer.loseConnection();
    again.complete(messageId(-1));
    awaitNextMillisecond();
    CompletableFuture<MessageId> after = sendMessage(link);
    after.complete(messageId(-1));

    assertThat(reports)
        .filteredOn(call -> !call.equals("disconnected"))
        .containsExactly(
            "message 1 confirmed",
            "message 1: outcome unknown",
            "message 1 confirmed",
            "message 1: outcome unknown");
  }

  @Test
  void duplicate_isConfirmed_ifTheConnectionWasLostInTheMillisecondOfItsSending() {
    TopicProducer link = link();
    for (int i = 0; i < 100; i++) {
      CompletableFuture<MessageId> answer = sendMessage(link);
      producer.lostAtMillis = producer.lastSentMillis;
      answer.complete(messageId(-1));
    }

    assertThat(reports).filteredOn("message 1 confirmed"::equals).hasSize(100);
  }

  @Test
  void lostConnection_isReportedOnce() {
    TopicProducer unused = link();
    producer.loseConnection();
    eventually().atMost(TIMEOUT).until(() -> reports.contains("disconnected"));

    producer.connected = true;

    eventually().atMost(TIMEOUT).until(() -> reports.contains("reconnected"));
    assertThat(reports).containsExactly("disconnected", "reconnected");
  }

  @Test
  void shortConnectionLoss_isReported() {
    TopicProducer unused = link();

    producer.lostAtMillis = System.currentTimeMillis(); // the producer is already connected again

    eventually().atMost(TIMEOUT).until(() -> reports.contains("reconnected"));
    assertThat(reports).containsExactly("disconnected", "reconnected");
  }

  @Test
  void producerClosedByTheApplication_reportsNothing() throws Exception {
    TopicProducer link = link();
    CompletableFuture<MessageId> answer = sendMessage(link);

    link.close(Duration.ofSeconds(1));
    answer.completeExceptionally(new PulsarClientException.AlreadyClosedException("closed"));
    producer.loseConnection();
    scheduler.shutdown();

    assertThat(scheduler.awaitTermination(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    assertThat(reports).isEmpty();
  }
}
