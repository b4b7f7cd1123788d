package io.floatvalve.compatibility;

import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.LatencyLog;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.compatibility.Orders.Storage;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import tools.jackson.databind.json.JsonMapper;

/**
 * A program that lets a release write latency logs with all series of its format, and notes what
 * they must contain. Like {@link StoryWriter}, it runs with the jars of that release.
 */
public final class LogWriter {
  private static final String FINDING = "messages-not-confirmed";

  /** The number of values for each tag, and the codes of the findings. */
  record Contents(Map<String, Long> counts, List<String> findings) {}

  private final Contents contents = new Contents(new TreeMap<>(), new ArrayList<>());
  private final AtomicInteger callsOfFailing = new AtomicInteger();
  private final Semaphore succeeded = new Semaphore(0);
  private final int format;
  private final LogStory story;
  private final Path folder;

  private LogWriter(int format, LogStory story, Path folder) {
    this.format = format;
    this.story = story;
    this.folder = folder;
  }

  /** The arguments are the format, the story, the URI, the source and a folder. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[4]);
    BeforeUpgrade.writeLocationOfJar(folder);
    LogStory story = LogStory.valueOf(args[1]);
    LogWriter writer = new LogWriter(Integer.parseInt(args[0]), story, folder);
    Storage storage = story.storage();
    try (Orders orders = Orders.declare(storage, args[2], args[3])) {
      writer.logCalls(orders);
    }
    if (writer.format >= 6 && storage != Storage.TOPIC) {
      writer.logReturns(args[2], args[3]);
    }
    JsonMapper.shared().writeValue(folder.resolve(StoryWriter.EXPECTED_FILE), writer.contents);
  }

  private void logCalls(Orders orders) throws Exception {
    try (LatencyLog log = LatencyLog.open(folder, Duration.ofSeconds(1));
        Publisher<byte[]> publisher = orders.messaging().publisher(orders.source()).open();
        MessageConsumer consumer = start(orders)) {
      log.add(story.nameFor("orders"), publisher::latency);
      log.add(story.nameFor("billing"), consumer::latency);
      if (format >= 5) {
        publishAndHandle(publisher, "failing");
        expect(2, "billing.handler", "billing.failed_calls");
        expect(1, "billing.outage_failures", "billing.retried_messages");
      }
      if (format >= 8) {
        publisher.publish(Orders.message(Orders.UNDECODABLE));
        orders.awaitResults("dead_lettered", 1);
        expect(1, "orders.publish", "billing.handler");
        expect(1, "billing.failed_calls", "billing.decoding_failures");
      }
      for (String id : Orders.ids("healthy")) {
        publishAndHandle(publisher, id);
      }
    }
  }

  private MessageConsumer start(Orders orders) {
    ConsumerBuilder<byte[]> builder =
        orders
            .decodingConsumer()
            .deadLetter(orders.deadLetters())
            .retryDelays(Duration.ofMillis(50));
    return (format >= 5 ? builder.backOffOn(ConnectException.class) : builder)
        .start(delivery -> handle(delivery.message().messageId()));
  }

  /** One message has an outage failure, then an ordinary failure, and then succeeds. */
  private void handle(String id) throws ConnectException {
    int call = id.equals("failing") ? callsOfFailing.incrementAndGet() : 0;
    if (call == 1) {
      throw new ConnectException("the database is down");
    }
    if (call == 2) {
      throw new IllegalStateException("the customer is locked");
    }
    succeeded.release();
  }

  private void publishAndHandle(Publisher<byte[]> publisher, String id) throws Exception {
    assertThat(publisher.publishAsync(Orders.message(id)).join())
        .isInstanceOf(PublishOutcome.Confirmed.class);
    assertThat(succeeded.tryAcquire(1, MINUTES)).isTrue();
    expect(1, "orders.publish", "billing.handler");
  }

  private void logReturns(String uri, String keyWithoutQueue) {
    try (RabbitMessaging messaging = RabbitMessaging.create(uri)) {
      messaging.logLatencies(folder, Duration.ofSeconds(1), 100 << 20);
      Publisher<byte[]> unbound =
          messaging
              .exchangePublisher("amq.direct", keyWithoutQueue, Codec.bytes())
              .name(story.nameFor("unbound"))
              .open();
      Orders.ids("returned").forEach(id -> publishReturned(unbound, id));
      if (format >= 7) {
        await()
            .atMost(1, MINUTES)
            .dontCatchUncaughtExceptions()
            .until(
                () -> {
                  publishReturned(unbound, "returned");
                  return linesWithFinding() >= 3;
                });
        contents.findings().add(FINDING);
      }
    }
  }

  private void publishReturned(Publisher<byte[]> unbound, String id) {
    unbound.publishAsync(Orders.message(id)).join();
    expect(1, "unbound.unconfirmed_messages", "unbound.returned_messages");
  }

  private long linesWithFinding() throws IOException {
    long lines = 0;
    for (Path log : logsIn(folder)) {
      lines += Files.readAllLines(log).stream().filter(line -> line.contains(FINDING)).count();
    }
    return lines;
  }

  private void expect(long values, String... tags) {
    for (String tag : tags) {
      int dot = tag.indexOf('.');
      String name = story.nameFor(tag.substring(0, dot));
      contents.counts().merge(name + tag.substring(dot), values, Long::sum);
    }
  }

  static List<Path> logsIn(Path folder) throws IOException {
    try (var files = Files.list(folder)) {
      return files.filter(each -> each.toString().endsWith(".hlog")).toList();
    }
  }
}
