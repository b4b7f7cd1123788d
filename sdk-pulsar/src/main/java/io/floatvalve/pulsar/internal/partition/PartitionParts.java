package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.client.ConnectionState;

/** What a {@link PartitionConsumer} shares with its life cycle and its permits. */
record PartitionParts(
    String topic,
    Subscription subscription,
    CurrentConsumer current,
    ConnectionState connection,
    PartitionTraffic traffic,
    AckSender acks,
    CumulativeAcks cumulativeAcks,
    UnreadableEntries unreadable,
    ConnectionBatchTracker batches,
    FailoverRole role) {}
