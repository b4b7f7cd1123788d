package io.floatvalve.internal;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.DeadLetters;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Interceptor;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.Metric;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.internal.consume.Consumers;
import io.floatvalve.internal.consume.diagnosis.ConsumerMetricsSource;
import io.floatvalve.internal.event.Events;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.latency.LatencyView;
import io.floatvalve.internal.latencylog.FindingSources;
import io.floatvalve.internal.latencylog.LatencyLogger;
import io.floatvalve.internal.latencylog.LatencySources;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.metrics.HealthMetrics;
import io.floatvalve.internal.metrics.MetricList;
import io.floatvalve.internal.metrics.MetricPreview;
import io.floatvalve.internal.publish.AbstractPublisherBuilder;
import io.floatvalve.internal.publish.DeferredPublisher;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.Publishers;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerKind;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.internal.spi.TopicPattern;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.internal.util.Interceptors;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Implements the part of {@link Messaging} that is the same for all brokers. It owns the
 * publishers, the consumers and the event log, combines their health and metrics, and closes them.
 * The subclasses for RabbitMQ and Pulsar add the builders, and declare queues and topics.
 */
public abstract class BrokerMessaging implements Messaging, MetricPreview {
  private static final Set<String> DOWN = Set.of("not-connected", "broker-silent", "closed");

  private final Broker broker;
  private final EventLog log;
  private final StartupWait startup;
  private final Publishers publishers;
  private final Consumers consumers;
  private final List<Extension> extensions = new CopyOnWriteArrayList<>();
  private final Shutdown shutdown;
  private final StatisticsPolling statistics =
      new StatisticsPolling(this::refreshStatistics, StatisticsPolling.INTERVAL, System::nanoTime);
  private final EngineMetrics metrics = new EngineMetrics(statistics);
  private final LatencySources latencies = new LatencySources();
  private final FindingSources findingSources = new FindingSources(this::ownFindingCodes);
  private final LatencyLogger latencyLogger = new LatencyLogger(latencies, findingSources);
  private final @Nullable Interceptor interceptor;
  private final Duration closeTimeout;
  private volatile boolean hasMetricsReader;
  private volatile boolean closed;

  /** Problems that the subclass has reported. The key contains the code and the source. */
  private final Map<String, Health.Finding> problems = new ConcurrentSkipListMap<>();

  /** Like {@link #problems}, but the rest of the application works. */
  private final Map<String, Health.Finding> limitations = new ConcurrentSkipListMap<>();

  /** Creates an object without publishers and consumers. */
  protected BrokerMessaging(Broker broker, MessagingSettings settings) {
    this(broker, settings, new HeapBudget());
  }

  /** Like the other constructor, so that a simulation can choose the heap. */
  protected BrokerMessaging(Broker broker, MessagingSettings settings, HeapBudget heap) {
    this.broker = broker;
    this.log = new EventLog(settings.listeners());
    this.startup = new StartupWait(settings.timeouts().startup());
    this.publishers = new Publishers(broker, log, startup, settings.timeouts(), heap);
    this.consumers = new Consumers(broker, log, startup, settings.timeouts(), heap);
    this.shutdown =
        new Shutdown(broker, publishers, consumers, extensions, log, this::closeMonitoring);
    this.interceptor = Interceptors.compose(settings.interceptors());
    this.closeTimeout = settings.closeTimeout();
    publishers.setStatisticsReader(statistics);
    consumers.setStatisticsReader(statistics);
    publishers.observe(this::publisherOpened, this::publisherClosed);
    consumers.observe(this::consumerOpened, this::consumerClosed);
  }

  private void publisherOpened(PublisherEngine publisher) {
    metrics.publishers().add(publisher);
    latencies.add(
        publisher, publisher.settings().name(), () -> LatencyView.ofPublisher(publisher.latency()));
    findingSources.addPublisher(publisher, publisher.settings().name(), publisher::findingCodes);
  }

  private void publisherClosed(PublisherEngine publisher) {
    metrics.publishers().remove(publisher);
    latencies.remove(publisher);
    findingSources.remove(publisher);
  }

  private void consumerOpened(ConsumerMetricsSource consumer) {
    metrics.consumers().add(consumer);
    latencies.add(consumer, consumer.name(), () -> LatencyView.ofConsumer(consumer.latency()));
    findingSources.addConsumer(consumer, consumer.name(), consumer::findingCodes);
  }

  private void consumerClosed(ConsumerMetricsSource consumer) {
    metrics.consumers().remove(consumer);
    latencies.remove(consumer);
    findingSources.remove(consumer);
  }

  /**
   * Lets configuration replace the settings of the application's code. The functions get the name
   * and the builder of each consumer or publisher, directly before it opens.
   */
  public final void overrideSettings(
      BiConsumer<String, ConsumerBuilder<?>> ofConsumers,
      BiConsumer<String, PublisherBuilder<?>> ofPublishers) {
    consumers.setOverrides(ofConsumers);
    publishers.setOverrides(ofPublishers);
  }

  /** Returns a builder for a consumer of all matching topics, if the broker has topics. */
  public <T> ConsumerBuilder<T> consumer(Pattern topics, Codec<T> codec) {
    throw new UnsupportedOperationException(
        "a pattern of topics needs Pulsar. On RabbitMQ, bind a queue to a topic exchange");
  }

  /** Lists the topics that match now. Waits for the broker, and returns none if it cannot say. */
  public List<String> topicsMatching(TopicPattern pattern) {
    return List.of();
  }

  /** Not final, so that a proxy of Spring passes the call on. */
  public BrokerKind brokerKind() {
    return broker.kind();
  }

  /** Returns whether this is a client of RabbitMQ that has this node and this virtual host. */
  public boolean connectsTo(String host, int port, String virtualHost) {
    return false;
  }

  /**
   * Returns whether a queue is a stream of RabbitMQ, whose consumers each get every message. Waits
   * for the broker unless the queue was declared here, and throws if it cannot be asked.
   */
  public boolean isStream(String queue) {
    return false;
  }

  /**
   * Returns a name that is the same for all instances whose queues or topics are the same, such as
   * the kind of broker and the virtual host. An outbox stores it.
   */
  public String scope() {
    return broker.describe();
  }

  /** Returns a builder for a destination that only the rows of an outbox name. */
  public PublisherBuilder<byte[]> publisherTo(Address destination) {
    return publisher(destination.name());
  }

  /** Returns the half of a publisher that an outbox runs at each call. */
  @SuppressWarnings("ReferenceEquality") // each Messaging has one such object
  public <T> DeferredPublisher<T> defer(PublisherBuilder<T> builder) {
    if (builder instanceof AbstractPublisherBuilder<T, ?> own && own.owner() == publishers) {
      return own.defer();
    }
    throw new IllegalArgumentException(
        "the publisher must come from the Messaging with which the outbox was created");
  }

  /** Lets a part of another module join health, metrics and closing, until it is removed. */
  public void addExtension(Extension extension) {
    extensions.add(extension);
    if (closed) {
      extensions.remove(extension);
      throw new MessagingException(broker.describe() + ": this Messaging is closed", null);
    }
    findingSources.addOutbox(extension, extension::findingCodes);
  }

  public void removeExtension(Extension extension) {
    findingSources.remove(extension);
    extensions.remove(extension);
  }

  protected final List<Extension> extensions() {
    return extensions;
  }

  protected final Publishers publishers() {
    return publishers;
  }

  protected final Consumers consumers() {
    return consumers;
  }

  /** Returns the object that limits how long a declaration waits for an unreachable broker. */
  protected final StartupWait startupWait() {
    return startup;
  }

  /** Returns all interceptors combined into one, or null if there are none. */
  protected final @Nullable Interceptor interceptor() {
    return interceptor;
  }

  /** Returns the selection of all dead letters that an adapter reads under this name. */
  protected static DeadLetters allDeadLetters(String name, DeadLetterReader.Source source) {
    return DeadLetterSelection.all(source, name);
  }

  /** Adds the broker's own statistics to {@link #health}, {@link #explain} and {@link #metrics}. */
  protected final void useStatisticsReader(BrokerStatisticsReader statisticsReader) {
    statistics.use(statisticsReader);
  }

  /** Writes an event to the log and passes it to the listener. Never blocks. */
  protected final void report(
      Event.Type type, String source, String text, @Nullable Throwable cause) {
    log.accept(Events.of(type, source, text, cause));
  }

  /**
   * Adds a problem that only the subclass knows, such as a declaration that the broker rejected.
   * {@link #health} is {@code DOWN} until the problem is removed. A new problem replaces one with
   * the same code and source.
   */
  protected final void addProblem(Health.Finding problem) {
    problems.put(key(problem.code(), problem.source()), problem);
  }

  /** Like {@link #addProblem}, but {@link #health} is {@code DEGRADED}. */
  public final void addLimitation(Health.Finding problem) {
    limitations.put(key(problem.code(), problem.source()), problem);
  }

  /** Removes a problem or a limitation. Does nothing if there is none. */
  public final void removeProblem(String code, String source) {
    problems.remove(key(code, source));
    limitations.remove(key(code, source));
  }

  /** Returns the source of findings that concern no single publisher or consumer. */
  protected String name() {
    return broker.describe();
  }

  private List<Health.Finding> ownFindings() {
    if (closed) {
      return List.of(
          new Health.Finding(
              "closed",
              name(),
              "The application has closed this Messaging.",
              "Create another one to publish or consume again."));
    }
    List<Health.Finding> all = new ArrayList<>(problems.values());
    all.addAll(limitations.values());
    return all;
  }

  private List<String> ownFindingCodes() {
    return Stream.concat(problems.values().stream(), limitations.values().stream())
        .map(Health.Finding::code)
        .toList();
  }

  private static String key(String code, String source) {
    return code + ' ' + source;
  }

  @Override
  public final boolean pause(Duration timeout) {
    return consumers.pause(Bounds.waitOf(timeout));
  }

  /** Like {@link #pause}, but the consumers also unsubscribe and return all their messages. */
  public final void suspend(Duration timeout) {
    consumers.suspend(Bounds.waitOf(timeout));
  }

  /**
   * Waits for running handlers, and for the outcomes and callbacks of earlier publishes, because
   * the application is about to close what they need. After the timeout, it ends those that are
   * left as {@link #close} does. All other publishers stay open for as long as they get confirms.
   * Requesters close.
   */
  public final void finishPublishes(Duration timeout) {
    shutdown.finishPublishes(Bounds.waitOf(timeout));
  }

  @Override
  public final void resume() {
    consumers.resume();
  }

  @Override
  public final void requireConnection(Duration timeout) {
    Duration wait = Bounds.waitOf(timeout);
    if (closed) {
      throw new MessagingException(
          "Cannot connect to " + broker.describe() + ": this Messaging is closed", null);
    }
    broker.requireConnection(wait);
  }

  @Override
  public final Health health() {
    statistics.recordUse();
    return health(explanations());
  }

  private Health health(List<Explanation> parts) {
    List<Health.Finding> findings = new ArrayList<>(ownFindings());
    parts.forEach(part -> findings.addAll(part.healthFindings()));
    return new Health(status(findings), findings);
  }

  /**
   * Returns {@code DOWN} if the subclass has reported a problem, a publisher or consumer is not
   * connected, or the broker does not answer.
   */
  private Health.Status status(List<Health.Finding> findings) {
    boolean down =
        findings.stream()
            .anyMatch(
                each ->
                    DOWN.contains(each.code())
                        || problems.containsKey(key(each.code(), each.source())));
    return down
        ? Health.Status.DOWN
        : findings.isEmpty() ? Health.Status.UP : Health.Status.DEGRADED;
  }

  private List<Explanation> explanations() {
    List<Explanation> all = new ArrayList<>(publishers.explain());
    all.addAll(consumers.explain());
    extensions.forEach(each -> all.add(each.explain()));
    return all;
  }

  @Override
  public final String explain() {
    statistics.recordUse();
    List<Explanation> all = new ArrayList<>(publishers.explain());
    all.addAll(consumers.explainWithStacks());
    extensions.forEach(each -> all.add(each.explain()));
    return Explanation.text(broker.describe(), ownFindings(), all);
  }

  @Override
  public final List<Metric> metrics() {
    hasMetricsReader = true;
    statistics.recordUse();
    return previewMetrics();
  }

  @Override
  public final List<Metric> previewMetrics() {
    List<Metric> all = new ArrayList<>(metrics.read());
    MetricList ofExtensions = new MetricList();
    extensions.forEach(each -> each.addMetrics(ofExtensions));
    all.addAll(ofExtensions.toList());
    if (!closed) {
      // An explanation also reads the policies of queues from the management API.
      List<Explanation> parts = statistics.isSuspended() ? List.of() : explanations();
      all.addAll(HealthMetrics.of(health(parts)));
    }
    return all;
  }

  private void refreshStatistics() {
    List<Explanation> unused = explanations();
    if (hasMetricsReader) {
      List<Metric> unusedToo = metrics.readBrokerSide();
    }
  }

  @Override
  public final void logLatencies(Path folder, Duration interval, long maxBytes) {
    latencyLogger.start(folder, interval, maxBytes);
  }

  private void closeMonitoring() {
    closed = true;
    statistics.close();
    latencyLogger.close();
  }

  @Override
  public boolean close(Duration timeout) {
    return shutdown.closeWithin(Bounds.waitOf(timeout));
  }

  @Override
  public final void close() {
    boolean unused = close(closeTimeout);
  }
}
