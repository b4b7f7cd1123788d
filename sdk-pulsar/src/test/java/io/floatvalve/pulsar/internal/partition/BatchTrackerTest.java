package io.floatvalve.pulsar.internal.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.pulsar.internal.message.EntryId;
import io.floatvalve.pulsar.internal.partition.BatchTracker.Batch;
import org.junit.jupiter.api.Test;

final class BatchTrackerTest {
  private final BatchTracker tracker = new BatchTracker();

  @Test
  void batchWithAMissingMessage_isFoundOnceWhenIdle() {
    BatchTracker batches = new BatchTracker();
    BatchTracker.Batch incomplete = batches.batch(1, 2, 2);
    incomplete.markReceived(1);
    assertThat(batches.findStalled()).isEmpty();
    assertThat(batches.findStalled()).isEmpty();

    incomplete.markAcked(1);

    assertThat(batches.findStalled()).isEmpty();
    assertThat(batches.findStalled()).extracting(EntryId::getEntryId).containsExactly(2L);
    assertThat(batches.findStalled()).isEmpty();
  }

  @Test
  void batch_isNoLongerTrackedAfterItsLastAck() {
    Batch batch = tracker.batch(1, 1, 3);
    for (int i = 0; i < 3; i++) {
      assertThat(tracker.batch(1, 1, 3).markReceived(i)).isTrue();
    }

    assertThat(batch.markAcked(2)).isFalse();
    assertThat(tracker.countPartlyAckedBatches()).isEqualTo(1);
    assertThat(batch.markAcked(0)).isFalse();
    assertThat(batch.markAcked(1)).isTrue();

    assertThat(tracker.countPartlyAckedBatches()).isZero();
    assertThat(tracker.size()).isZero();
    assertThat(tracker.batch(1, 1, 3)).isNotSameAs(batch);
  }

  @Test
  void acknowledgedMessage_isNotReceivedAgain() {
    Batch batch = tracker.batch(1, 1, 2);
    batch.markReceived(0);
    batch.markAcked(0);

    assertThat(tracker.batch(1, 1, 2).markReceived(0)).isFalse();
    assertThat(tracker.batch(1, 1, 2).markReceived(1)).isTrue();
  }

  @Test
  void repeatedAck_countsOnce() {
    Batch batch = tracker.batch(1, 1, 2);
    batch.markReceived(0);
    batch.markReceived(0);

    assertThat(batch.markAcked(0)).isFalse();
    assertThat(batch.markAcked(0)).isFalse();
    assertThat(tracker.countPartlyAckedBatches()).isEqualTo(1);
  }

  @Test
  void redeliveredBatch_isNoLongerTracked() {
    Batch batch = tracker.batch(1, 1, 2);
    batch.markReceived(0);
    batch.markReceived(1);
    assertThat(tracker.isPartlyReceived(1, 1)).isTrue();

    batch.markRequeued(2);

    assertThat(tracker.isPartlyReceived(1, 1)).isFalse();
    assertThat(tracker.size()).isZero();
    assertThat(tracker.batch(1, 1, 2)).isNotSameAs(batch);
  }

  @Test
  void oldestBatch_isNoLongerTracked_ifThereAreTooMany() {
    Batch first = tracker.batch(1, 0, 2);
    first.markReceived(0);
    first.markAcked(0);
    for (int i = 1; i <= 10_000; i++) {
      tracker.batch(1, i, 2);
    }

    assertThat(tracker.size()).isEqualTo(10_000);
    assertThat(tracker.countPartlyAckedBatches()).isZero();
    first.markReceived(1);
    assertThat(first.markAcked(1)).isTrue();
  }
}
