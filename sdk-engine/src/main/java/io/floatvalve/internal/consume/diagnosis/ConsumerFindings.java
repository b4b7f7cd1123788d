package io.floatvalve.internal.consume.diagnosis;

import io.floatvalve.Health;
import io.floatvalve.internal.consume.limits.BackOffController;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.receive.ChannelPoller;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.statistics.BlockedKeys;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Observation;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Collects the problems that the parts of a consumer and its adapter have noticed themselves. The
 * other findings come from the health rules, which read the counters.
 */
public final class ConsumerFindings {

  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final BackOffController backOff;

  private final PrefetchController prefetch;
  private final BlockedKeys blockedKeys;

  private final ChannelPoller poller;
  private final IdleHandlers idleHandlers;
  private final List<FindingSource> sources;

  public ConsumerFindings(
      ConsumerContext context,
      HeldMessages held,
      BackOffController backOff,
      PrefetchController prefetch,
      BlockedKeys blockedKeys,
      ChannelPoller poller,
      IdleHandlers idleHandlers,
      List<FindingSource> sources) {

    this.state = context.state();
    this.unsettled = held.unsettled();
    this.backOff = backOff;

    this.prefetch = prefetch;
    this.blockedKeys = blockedKeys;

    this.poller = poller;
    this.idleHandlers = idleHandlers;
    this.sources = sources;
  }

  List<Finding> collect(long now, boolean asksBroker) {
    List<Finding> all = new ArrayList<>();
    sources.forEach(each -> all.addAll(each.findings(now)));
    ConsumerChannel channel = state.channel();
    if (channel != null && !channel.isLost()) {
      if (asksBroker) {
        channel.link().refreshFindings();
      }
      for (Health.Finding each : channel.link().findings()) {
        all.add(new Finding(each.code(), each.problem(), List.of(each.source()), each.advice()));
      }
    }
    state
        .locked(() -> backOff.finding(now, unsettled.anyKeepsFailing() ? prefetch.remedy() : null))
        .ifPresent(all::add);
    Optional<Finding> blockedKey = state.locked(() -> findBlockedKey(now, channel));
    blockedKey.ifPresent(all::add);
    state.locked(() -> idleHandlers.finding(now, blockedKey.isPresent())).ifPresent(all::add);
    return all;
  }

  private Optional<Finding> findBlockedKey(long now, @Nullable ConsumerChannel channel) {
    if (channel == null || channel.isLost() || state.isStopped()) {
      return Optional.empty();
    }
    String remedy = poller.isAtLimit() ? prefetch.remedy() : null;
    return blockedKeys.finding(now, channel.link().waiting(), remedy);
  }

  void sample(long now, boolean started, @Nullable Observation observation) {
    assert state.isLocked();
    idleHandlers.sample(now, started ? observation : null);
    blockedKeys.forgetAbsentKeys(now);
  }
}
