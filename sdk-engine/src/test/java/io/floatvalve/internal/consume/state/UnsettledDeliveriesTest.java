package io.floatvalve.internal.consume.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.consume.state.UnsettledDeliveries.Outcome;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the list of messages that a consumer has received and not settled. */
final class UnsettledDeliveriesTest {
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void unsettledDeliveries_areCorrect_afterRandomOperations(long seed) {
    Random random = new Random(seed);
    UnsettledDeliveries deliveries = new UnsettledDeliveries(() -> true);
    List<InboundDelivery> model = new ArrayList<>();
    Map<Outcome, Long> ends = new LinkedHashMap<>();
    List<InboundDelivery> removed = new ArrayList<>();
    long received = 0;
    long retried = 0;

    for (int i = 0; i < 5_000; i++) {
      InboundDelivery any = model.isEmpty() ? null : model.get(random.nextInt(model.size()));
      switch (random.nextInt(6)) {
        case 0, 1 -> {
          InboundDelivery next = Deliveries.of(i, null, random.nextInt(1_000));
          deliveries.add(next, Stage.WAITING);
          model.add(next);
          received++;
        }
        case 2 -> {
          if (any != null) {
            deliveries.changeStage(any, any(Stage.class, random));
          }
        }
        case 3 -> {
          if (any != null) {
            InboundDelivery again = new InboundDelivery(any, true);
            deliveries.replace(any, again, Stage.WAITING);
            model.set(model.indexOf(any), again);
            removed.add(any);
            retried++;
          }
        }
        case 4 -> {
          if (any != null) {
            Outcome outcome = any(Outcome.class, random);
            // If the handler has settled the message itself, the outcome is already counted.
            boolean counted = any.stage() != Stage.SETTLED_IN_HANDLER;
            deliveries.remove(any, outcome);
            model.remove(any);
            removed.add(any);
            if (counted) {
              ends.merge(outcome, 1L, Long::sum);
            }
          }
        }
        default -> {
          // Operations on a removed message must have no effect.
          if (!removed.isEmpty()) {
            InboundDelivery old = removed.get(random.nextInt(removed.size()));
            deliveries.remove(old, Outcome.ACKNOWLEDGED);
            deliveries.changeStage(old, Stage.FAILED);
            deliveries.replace(old, Deliveries.of(-1, null, 1), Stage.WAITING);
          }
        }
      }
      assertThat(listed(deliveries)).isEqualTo(model);
      assertThat(deliveries.unacknowledged() + deliveries.count(Stage.SETTLED_IN_HANDLER))
          .isEqualTo(model.size());
      assertThat(deliveries.bytes() + deliveries.pendingBytes())
          .isEqualTo(
              model.stream()
                  .filter(t -> t.stage() != Stage.SETTLED_IN_HANDLER)
                  .mapToLong(InboundDelivery::size)
                  .sum());
      for (Stage each : Stage.values()) {
        assertThat(deliveries.count(each))
            .isEqualTo((int) model.stream().filter(t -> t.stage() == each).count());
      }
    }
    assertThat(deliveries.received()).isEqualTo(received);
    assertThat(deliveries.retriedLocally()).isEqualTo(retried);
    for (Outcome each : Outcome.values()) {
      assertThat(deliveries.count(each)).isEqualTo(ends.getOrDefault(each, 0L));
    }
  }

  private static <E extends Enum<E>> E any(Class<E> of, Random random) {
    List<E> all = List.copyOf(EnumSet.allOf(of));
    return all.get(random.nextInt(all.size()));
  }

  private static List<InboundDelivery> listed(UnsettledDeliveries deliveries) {
    List<InboundDelivery> all = new ArrayList<>();
    for (@Nullable InboundDelivery each = deliveries.oldest(); each != null; each = each.next()) {
      all.add(each);
    }
    return all;
  }
}
