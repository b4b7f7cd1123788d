/**
 * Publishes messages and reports their outcomes, in the same way for all brokers. {@code
 * PublisherEngine} connects the parts of one publisher, which share one {@code PublisherLock}. A
 * message passes them in this order:
 *
 * <ol>
 *   <li>{@code CodecPublisher} encodes it, and passes it to the engine.
 *   <li>{@code SendQueueAdmission} blocks the caller until there is space in the {@code SendQueue}.
 *   <li>{@code SendLoop} takes the message from the queue, and sends it on the {@code
 *       PublisherChannel}.
 *   <li>{@code ChannelListener} receives the broker's confirm, nack or return, and {@code
 *       ConfirmTracker} matches it to the message.
 *   <li>{@code OutcomeDecider} sets the outcome, or queues the message again.
 *   <li>{@code OutcomeDispatcher} completes the future.
 * </ol>
 *
 * <p>So a message without an outcome is either in the send queue or in a channel. Meanwhile, {@code
 * ChannelMonitor} handles trouble on the channel, {@code PublisherRecovery} replaces a lost one,
 * and {@code PeriodicChecks} has {@code PublishTimeouts} end the messages that take too long.
 */
@NullMarked
package io.floatvalve.internal.publish;

import org.jspecify.annotations.NullMarked;
