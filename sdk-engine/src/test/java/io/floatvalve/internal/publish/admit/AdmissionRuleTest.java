package io.floatvalve.internal.publish.admit;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.flow.ConfirmWindow;
import io.floatvalve.internal.flow.SendBacklog;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.BytesPublisherBuilder;
import io.floatvalve.internal.publish.admit.AdmissionRule.Caller;
import io.floatvalve.internal.publish.admit.AdmissionRule.Decision;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.rate.RateLimits;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The heap has 256 MiB, the timeout is 30 s, and the rate limit 10 messages per second. */
final class AdmissionRuleTest {
  private static final PublisherSettings SETTINGS = BytesPublisherBuilder.defaults();
  private static final long TIMEOUT_NANOS = SETTINGS.timeout().toNanos();

  private final SendQueue queue = new SendQueue();
  private final PublisherMemory memory =
      new PublisherMemory(new HeapBudget(256 << 20, new AtomicLong()), SETTINGS.memoryLimit());

  private record FixedLoad(
      int waiters,
      long usedBytes,
      long unavailableBytes,
      boolean callbacksPublish,
      boolean isRateLimited)
      implements AdmissionRule.Load {
    @Override
    public SendBacklog backlogAt(long now) {
      return new ConfirmWindow(SETTINGS.maxInFlight(), TIMEOUT_NANOS, false, now).backlog();
    }
  }

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # caller, queued messages, used MiB, callbacks publish, rate limited, decision
          BLOCKING,      999,  1, false, false, ENTER
          BLOCKING,     1000,  1, false, false, WAIT
          NON_BLOCKING, 1000,  1, false, false, REJECT_QUEUE_FULL
          CALLBACK,     1000,  1, false, false, ENTER
          BLOCKING,        1, 42, false, false, ENTER
          BLOCKING,        1, 43, false, false, WAIT
          NON_BLOCKING,    1, 56, false, false, ENTER
          CALLBACK,        1, 57, false, false, REJECT_QUEUE_FULL
          BLOCKING,        1, 10, true,  false, ENTER
          BLOCKING,        1, 11, true,  false, WAIT
          CALLBACK,        1, 56, true,  false, ENTER
          BLOCKING,      225,  1, false, true,  ENTER
          BLOCKING,      226,  1, false, true,  WAIT
          NON_BLOCKING,  226,  1, false, true,  ENTER
          """)
  void newMessage_entersWaitsOrIsRejected(
      Caller caller,
      int queued,
      long used,
      boolean callbacksPublish,
      boolean isRateLimited,
      Decision expected) {
    for (int i = 0; i < queued; i++) {
      queue.add(message());
    }
    AdmissionRule rule = rule(new FixedLoad(0, used << 20, 0, callbacksPublish, isRateLimited));

    assertThat(rule.decide(caller, message(), null, 0, queued)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # waiting callers, seconds waited, whether this is the overdue message, decision
           9999, 30, false, WAIT
          10000, 29, false, WAIT
          10000, 30, false, REJECT_TOO_MANY_WAITERS
          10000, 30, true,  ENTER
          """)
  void overdueMessage_entersFirst(int waiters, int seconds, boolean isOverdue, Decision expected) {
    PendingPublish pending = message();
    pending.setQueuedNanos(Duration.ofSeconds(seconds).toNanos());
    PendingPublish overdue = isOverdue ? pending : message();
    AdmissionRule rule = rule(new FixedLoad(waiters, 0, 0, false, false));

    assertThat(rule.decide(Caller.BLOCKING, pending, overdue, 0, 0)).isEqualTo(expected);
  }

  private AdmissionRule rule(FixedLoad load) {
    RateLimits limits = new RateLimits(List.of(RateLimit.messagesPerSecond(10)), 0);
    return new AdmissionRule(SETTINGS, queue, memory, limits, load);
  }

  private PendingPublish message() {
    var owner = new PendingPublish.Owner("orders", TIMEOUT_NANOS, () -> 0, memory, null, null);
    return new PendingPublish(Message.of(new byte[1]), 0, 0, owner);
  }
}
