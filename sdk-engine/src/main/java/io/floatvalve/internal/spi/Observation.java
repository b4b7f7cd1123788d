package io.floatvalve.internal.spi;

/**
 * Measurements of a channel.
 *
 * @param connected whether the channel is connected to the broker
 * @param prefetch the current limit on prefetched messages
 * @param waiting the buffered messages, including those that cannot be polled yet
 * @param waitingBytes the payload bytes of the buffered messages
 * @param unusedPrefetch how many more messages the broker may send: {@code prefetch - unsent -
 *     waiting}. Negative if a Pulsar batch contained more messages than that
 * @param unsent the part of a prefetch change that the broker does not know yet; negative if the
 *     prefetch was lowered
 * @param received how many messages have arrived through this channel, including redelivered ones
 * @param broken how many messages of this channel could not be read, for example because of a wrong
 *     checksum
 * @param partlyAcked how many Pulsar batches are only partly acknowledged; -1 if unknown
 */
public record Observation(
    boolean connected,
    int prefetch,
    int waiting,
    long waitingBytes,
    int unusedPrefetch,
    int unsent,
    long received,
    long broken,
    int partlyAcked) {}
