package io.floatvalve.internal.consume.state;

import java.util.concurrent.Executor;

/**
 * The threads on which a call ends that has waited for the confirms of its publishes. One thread is
 * quickest, and keeps the acknowledgements in order. But the callbacks of an interceptor can be
 * slow, so they get as many threads as the handlers.
 */
public record AfterConfirms(Executor plain, Executor intercepted) {
  public static AfterConfirms of(ConsumerContext context, Executor threads) {
    return new AfterConfirms(
        new TaskQueue(1, threads, context.timer()),
        new TaskQueue(context.settings().concurrency(), threads, context.timer()));
  }
}
