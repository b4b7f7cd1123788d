package io.floatvalve.pulsar.internal.client;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Remembers whether the application's supplier of tokens has failed. Pulsar's client would report
 * only that the connection was lost. Thread-safe.
 */
public final class TokenSupplier {
  private final @Nullable Supplier<String> supplier;
  private volatile @Nullable BrokerException lastFailure; // null if the last call succeeded

  TokenSupplier(@Nullable Supplier<String> supplier) {
    this.supplier = supplier;
  }

  /** Calls the application's supplier. Returns an empty text if there is none. */
  String get() {
    if (supplier == null) {
      return "";
    }
    try {
      String token = supplier.get();
      lastFailure = token == null || token.isBlank() ? failure("returned no token", null) : null;
      return token;
    } catch (Throwable e) { // the code of the application can throw anything
      lastFailure = failure("failed: " + ClientErrors.describe(e), e);
      throw e;
    }
  }

  private static BrokerException failure(String what, @Nullable Throwable cause) {
    return new BrokerException(Kind.REFUSED, "the token supplier " + what, cause);
  }

  /** Calls the supplier once. Returns why it gave no token, or null. */
  @Nullable BrokerException check() {
    try {
      String unused = get();
    } catch (Throwable e) {
      // `get` has stored it in `lastFailure`.
    }
    return lastFailure;
  }

  /** Like {@link #check}, but calls the supplier only if its last call has failed. */
  public @Nullable BrokerException checkAgain() {
    return lastFailure == null ? null : check();
  }

  /** If a request cannot reach the broker because the supplier fails, the result says so. */
  public <T> CompletableFuture<T> explain(CompletableFuture<T> request) {
    return request.exceptionallyCompose(
        failure -> {
          BrokerException reason = lastFailure;
          boolean unreachable =
              ClientErrors.openFailureKind(ClientErrors.cause(failure)) == Kind.UNREACHABLE;
          return CompletableFuture.failedFuture(reason != null && unreachable ? reason : failure);
        });
  }
}
