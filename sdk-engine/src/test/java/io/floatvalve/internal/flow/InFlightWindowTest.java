package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of the in-flight window, which limits the number and size of unconfirmed messages. */
class InFlightWindowTest {

  @Test
  void sequenceNumbers_startAtOneWithoutGaps() {
    var window = new InFlightWindow<String>(3, 100);

    assertThat(window.tryAdd("a", 1)).isEqualTo(1);
    assertThat(window.tryAdd("b", 1)).isEqualTo(2);
    assertThat(window.remove(1)).isEqualTo("a");
    assertThat(window.tryAdd("c", 1)).isEqualTo(3);
  }

  @Test
  void fullWindow_refusesMessagesUntilOneIsSettled() {
    var window = new InFlightWindow<String>(2, 100);
    window.tryAdd("a", 1);
    window.tryAdd("b", 1);

    assertThat(window.tryAdd("c", 1)).isEqualTo(InFlightWindow.FULL);
    window.remove(2);
    assertThat(window.tryAdd("c", 1)).isEqualTo(3);
  }

  @Test
  void window_refusesMessages_ifTheyWouldExceedTheMemoryLimit() {
    var window = new InFlightWindow<String>(10, 100);
    window.tryAdd("a", 60);

    assertThat(window.tryAdd("b", 41)).isEqualTo(InFlightWindow.FULL);
    assertThat(window.tryAdd("b", 40)).isEqualTo(2);
    assertThat(window.bytes()).isEqualTo(100);
  }

  @Test
  void messageLargerThanTheMemoryLimit_isAcceptedAlone() {
    var window = new InFlightWindow<String>(10, 100);
    window.tryAdd("small", 1);

    assertThat(window.tryAdd("large", 500)).isEqualTo(InFlightWindow.FULL);
    window.remove(1);
    assertThat(window.tryAdd("large", 500)).isEqualTo(2);
    assertThat(window.tryAdd("next", 1)).isEqualTo(InFlightWindow.FULL);
  }

  @Test
  void slowConfirm_blocksTheWindow_afterManyLaterMessages() {
    var window = new InFlightWindow<String>(2, 100);
    long slow = window.tryAdd("slow", 1);
    for (int i = 0; i < 7; i++) {
      assertThat(window.remove(window.tryAdd("quick", 1))).isEqualTo("quick");
    }

    assertThat(window.tryAdd("too far", 1)).isEqualTo(InFlightWindow.FULL);
    assertThat(window.remove(slow)).isEqualTo("slow");
    assertThat(window.tryAdd("on", 1)).isEqualTo(9);
  }

  @Test
  void remove_returnsNull_forUnknownMessages() {
    var window = new InFlightWindow<String>(2, 100);
    window.tryAdd("a", 1);

    assertThat(window.remove(0)).isNull();
    assertThat(window.remove(-1)).isNull();
    assertThat(window.remove(2)).isNull();
    assertThat(window.remove(Long.MAX_VALUE)).isNull();
    assertThat(window.remove(1)).isEqualTo("a");
    assertThat(window.remove(1)).isNull();
    assertThat(window.removeOldest(Long.MAX_VALUE)).isNull();
  }

  @Test
  void emptyWindow_returnsTheNextSequenceNumberAsOldest() {
    var window = new InFlightWindow<String>(2, 100);
    for (int i = 1; i <= 10; i++) {
      assertThat(window.remove(window.tryAdd("m" + i, 1))).isEqualTo("m" + i);
      assertThat(window.oldest()).isEqualTo(i + 1);
      assertThat(window.next()).isEqualTo(i + 1);
    }
  }

  @Test
  void sequenceNumbers_areCorrectAfterManyMessages() {
    var window = new InFlightWindow<String>(100, 1_000);
    assertThat(window.span()).isEqualTo(400);
    for (int i = 0; i < 1_000; i++) {
      window.remove(window.tryAdd("before", 1));
    }

    for (int i = 0; i < 100; i++) {
      assertThat(window.tryAdd("m" + i, 1)).isEqualTo(1_001 + i);
      assertThat(window.get(1_002 + i)).as("a message that was not added yet").isNull();
    }
    for (int i = 0; i < 100; i++) {
      assertThat(window.removeOldest(1_100)).isEqualTo("m" + i);
    }
  }

  @Test
  void slowConfirm_doesNotBlockTheOthers() {
    var window = new InFlightWindow<String>(100, 1_000);
    window.tryAdd("slow", 1);

    for (int i = 0; i < 50; i++) {
      assertThat(window.remove(window.tryAdd("quick", 1))).isEqualTo("quick");
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8})
  void window_isCorrect_afterRandomOperations(int seed) {
    var random = new Random(seed);
    int limit = 1 + random.nextInt(300);
    long byteLimit = 1L + random.nextInt(2_000);
    var window = new InFlightWindow<Long>(limit, byteLimit);
    var model = new TreeMap<Long, Integer>(); // unconfirmed sequence numbers, and message sizes
    long next = 1;
    for (int step = 0; step < 50_000; step++) {
      switch (random.nextInt(9)) {
        case 0, 1, 2, 3, 4 -> {
          int size = random.nextInt(40);
          long bytes = model.values().stream().mapToLong(Integer::longValue).sum();
          long oldest = model.isEmpty() ? next : model.firstKey();
          boolean room =
              model.size() < limit
                  && next - oldest < 4L * limit
                  && (model.isEmpty() || bytes + size <= byteLimit);
          long claimed = window.tryAdd(next, size);
          assertThat(claimed).isEqualTo(room ? next : InFlightWindow.FULL);
          if (room) {
            model.put(next++, size);
          }
        }
        case 5, 6, 7 -> {
          long sequence = Math.max(0, next - 1 - random.nextInt(600));
          Long settled = window.remove(sequence);
          assertThat(settled).isEqualTo(model.remove(sequence) == null ? null : sequence);
        }
        default -> {
          long upTo = next - 1 - random.nextInt(300);
          Map.Entry<Long, Integer> expected = model.floorEntry(upTo);
          expected = expected == null ? null : model.pollFirstEntry();
          assertThat(window.removeOldest(upTo))
              .isEqualTo(expected == null ? null : expected.getKey());
        }
      }
      assertThat(window.size()).isEqualTo(model.size());
      assertThat(window.next()).isEqualTo(next);
      assertThat(window.oldest()).isEqualTo(model.isEmpty() ? next : model.firstKey());
    }
  }
}
