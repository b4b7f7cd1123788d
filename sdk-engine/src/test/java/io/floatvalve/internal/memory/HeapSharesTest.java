package io.floatvalve.internal.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class HeapSharesTest {
  private static final long HEAP = 256 << 20;

  private final HeapBudget budget = new HeapBudget(HEAP, new AtomicLong());

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # MiB of the others, KiB for a caller that can wait, KiB for one that cannot
           0, 43690, 58254
          43,  4551, 19114
          64,   512, 16384
          90,   512,  6144
          96,   512,   512
          """)
  void publisher_getsMostOfWhatTheOthersLeave(long others, long waiting, long notWaiting) {
    MemoryLimit limit = MemoryLimit.shared(64 << 20);
    new PublisherMemory(budget, limit).setUsed(others << 20);
    PublisherMemory memory = new PublisherMemory(budget, limit);

    assertThat(memory.bytes(true, 0) >> 10).isEqualTo(waiting);
    assertThat(memory.bytes(false, 0) >> 10).isEqualTo(notWaiting);
  }

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # consumers with large messages, idle ones, MiB for each of the former
          1, 20, 32
          2,  1, 28
          2, 20, 24
          8,  0, 12
          """)
  void consumersWithLargeMessages_shareWhatIsSpare(int busy, int idle, long expected) {
    ConsumerMemory first = openConsumer(4 << 20);
    for (int i = 1; i < busy + idle; i++) {
      openConsumer(i < busy ? 4 << 20 : 0);
    }

    assertThat(first.bytes()).isEqualTo(expected << 20);
  }

  private ConsumerMemory openConsumer(int messageBytes) {
    ConsumerMemory memory = new ConsumerMemory(budget, MemoryLimit.scaled(32 << 20, HEAP), 16);
    memory.open(warning -> {});
    memory.record(messageBytes);
    return memory;
  }
}
