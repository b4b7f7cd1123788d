package io.floatvalve.rabbitmq.internal.management;

import io.floatvalve.internal.admin.AdminHttp;
import io.floatvalve.internal.admin.Json;
import io.floatvalve.internal.admin.RefreshingCache;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads statistics of queues, and alarms, from RabbitMQ's management API. RabbitMQ 4 shows no other
 * consumers or unacknowledged messages if the deprecated feature {@code
 * management_metrics_collection} is not permitted.
 */
final class ManagementStatistics implements BrokerStatisticsReader {
  /** With 2 s, an answer outlasts three turns of the polling, so one failure leaves no gap. */
  private static final int MAX_AGE_IN_INTERVALS = 8;

  /** By default, a queue emits its numbers every 5 s, and the plugin collects them every 5 s. */
  private static final Duration LAG = Duration.ofSeconds(10);

  /**
   * An answer of the broker.
   *
   * @param queue the statistics of the queue; null for an exchange
   * @param alarm the resources that are exhausted, such as {@code memory, disk}; or empty
   */
  private record Answer(@Nullable Json queue, String alarm) {}

  private final AdminHttp http;
  private final String virtualHost;
  private final Duration interval;
  private final RefreshingCache<Address, Answer> cache;

  // Guarded by the lock of this object.
  private @Nullable CompletableFuture<String> lastAlarm;
  private long alarmNanos;

  ManagementStatistics(AdminHttp http, String virtualHost, Duration interval) {
    this.http = http;
    this.virtualHost = virtualHost;
    this.interval = interval;
    this.cache =
        new RefreshingCache<>(interval, interval.multipliedBy(MAX_AGE_IN_INTERVALS), this::request);
  }

  @Override
  public Optional<BrokerStatistics> of(
      List<Address> addresses, @Nullable String group, String name) {
    if (addresses.size() != 1 || addresses.get(0).kind() == Address.Kind.TOPIC) {
      return Optional.empty();
    }
    Address address = addresses.get(0);
    return cache
        .of(address)
        .map(last -> toStatistics(last.value(), last.age(), name))
        .or(() -> Optional.of(BrokerStatistics.unavailable(cache.whyEmpty(address))));
  }

  private CompletableFuture<Answer> request(Address address) {
    CompletableFuture<String> alarm = requestAlarm();
    if (address.kind() != Address.Kind.QUEUE) {
      // Every user may send this request, so its failure is worth reporting.
      return http.get("/api/whoami").thenCombine(alarm, (user, raised) -> new Answer(null, raised));
    }
    return http.get(
            "/api/queues/"
                + AdminHttp.encoded(virtualHost)
                + "/"
                + AdminHttp.encoded(address.name()))
        .thenCombine(alarm, Answer::new);
  }

  /** All addresses share one request in each interval. */
  private synchronized CompletableFuture<String> requestAlarm() {
    long now = System.nanoTime();
    if (lastAlarm == null || now - alarmNanos >= interval.toNanos()) {
      alarmNanos = now;
      // A user without the tag `monitoring` is not allowed to read alarms.
      lastAlarm =
          http.get("/api/nodes").handle((nodes, error) -> error == null ? alarm(nodes) : "");
    }
    return lastAlarm;
  }

  private static String alarm(Json nodes) {
    Set<String> raised = new LinkedHashSet<>();
    for (Json each : nodes.elements()) {
      if (each.at("mem_alarm").isTrue()) {
        raised.add("memory");
      }
      if (each.at("disk_free_alarm").isTrue()) {
        raised.add("disk");
      }
    }
    return String.join(", ", raised);
  }

  private BrokerStatistics toStatistics(Answer answer, Duration age, String name) {
    Json queue = answer.queue();
    OptionalLong unknown = OptionalLong.empty();
    OptionalLong backlog = queue == null ? unknown : dueMessages(queue);
    OptionalLong unacked = queue == null ? unknown : queue.at("messages_unacknowledged").number();
    // The broker reports these numbers only after it has collected statistics. Those of a
    // stream include the messages that were consumed, so they are no backlog.
    boolean collected =
        queue != null && !isStream(queue) && backlog.isPresent() && unacked.isPresent();
    return new BrokerStatistics(
        "RabbitMQ management at " + http,
        age,
        LAG,
        queue == null ? Spread.UNKNOWN : spread(queue),
        collected ? backlog : unknown,
        /* mayHideDelayed= */ false,
        collected ? unacked : unknown,
        /* unackedLimit= */ unknown,
        queue == null ? List.of() : consumers(queue, name),
        /* drainingKeys= */ unknown,
        /* drainingUnacked= */ unknown,
        /* drainingHolder= */ "",
        /* dispatchThrottled= */ unknown,
        /* publishThrottled= */ unknown,
        queue == null ? unknown : queue.at("message_bytes").number(),
        answer.alarm());
  }

  /** The total of a quorum queue includes the messages that it holds back. */
  private static OptionalLong dueMessages(Json queue) {
    long notDue = queue.at("messages_delayed").number().orElse(0);
    return queue.at("messages").number().stream().map(all -> Math.max(0, all - notDue)).findAny();
  }

  private static boolean isStream(Json queue) {
    return queue.at("type").text().equals("stream");
  }

  private static Spread spread(Json queue) {
    if (isStream(queue)) {
      return Spread.UNKNOWN;
    }
    boolean single = queue.at("arguments").at("x-single-active-consumer").isTrue();
    return single ? Spread.ONE : Spread.SHARED;
  }

  private static List<Member> consumers(Json queue, String name) {
    List<Member> members = new ArrayList<>();
    boolean ownCounted = false;
    String active = queue.at("single_active_consumer_tag").text();
    for (Json each : queue.at("consumer_details").elements()) {
      String tag = each.at("consumer_tag").text();
      boolean own = !name.isEmpty() && tag.startsWith(name);
      // While the prefetch is being changed, this application has two consumers on the queue. Only
      // one of them is counted.
      if (!own || !ownCounted) {
        boolean standby =
            !active.isEmpty() && !(own ? active.startsWith(name) : active.equals(tag));
        members.add(
            new Member(tag, own, OptionalLong.empty(), OptionalLong.empty(), false, standby));
      }
      ownCounted |= own;
    }
    return members;
  }
}
