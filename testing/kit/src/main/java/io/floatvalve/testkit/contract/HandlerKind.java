package io.floatvalve.testkit.contract;

import io.floatvalve.BatchHandler;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** The ways to start a consumer with a handler, for tests that apply to each. */
enum HandlerKind {
  PLAIN,
  BY_KEY,
  ORDERED,
  NON_BLOCKING,
  BATCH,
  KEYED_BATCH;

  boolean keepsOrder() {
    return this == BY_KEY || this == ORDERED || this == KEYED_BATCH;
  }

  MessageConsumer start(ConsumerBuilder<String> builder, BatchHandler<String> handler) {
    return switch (this) {
      case PLAIN -> builder.start(each -> handler.handle(List.of(each)));
      case BY_KEY -> PLAIN.start(builder.orderedBy(Message::key), handler);
      case ORDERED -> PLAIN.start(builder.concurrency(1).ordered(), handler);
      case NON_BLOCKING ->
          builder.startNonBlocking(
              each -> CompletableFuture.runAsync(() -> handleUnchecked(handler, each)));
      case BATCH -> builder.startBatch(10, Duration.ofMillis(50), handler);
      case KEYED_BATCH -> BATCH.start(builder.orderedBy(Message::key), handler);
    };
  }

  private static void handleUnchecked(BatchHandler<String> handler, Delivery<String> delivery) {
    try {
      handler.handle(List.of(delivery));
    } catch (Exception e) {
      throw new CompletionException(e);
    }
  }
}
