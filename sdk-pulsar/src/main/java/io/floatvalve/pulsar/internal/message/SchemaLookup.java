package io.floatvalve.pulsar.internal.message;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.util.Backoff;
import io.floatvalve.pulsar.internal.client.ClientErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.pulsar.client.api.schema.SchemaInfoProvider;
import org.apache.pulsar.common.schema.SchemaInfo;

/**
 * Repeats the lookup of a schema version while the connection is lost. Otherwise a good message
 * would count as undecodable, and become a dead letter. Thread-safe.
 */
final class SchemaLookup implements SchemaInfoProvider {
  private static final long LIMIT_NANOS = TimeUnit.MINUTES.toNanos(5);

  private final SchemaInfoProvider client;

  /**
   * Pulsar's client caches a lookup that fails at once. The broker reads only the first eight bytes
   * of a version, so this suffix gives the same version a new key in that cache.
   */
  private final AtomicLong suffix = new AtomicLong();

  SchemaLookup(SchemaInfoProvider client) {
    this.client = client;
  }

  @Override
  public CompletableFuture<SchemaInfo> getSchemaByVersion(byte[] version) {
    return lookUp(version, 1, System.nanoTime() + LIMIT_NANOS);
  }

  private CompletableFuture<SchemaInfo> lookUp(byte[] version, int tries, long deadline) {
    long used = suffix.get();
    byte[] key =
        used == 0 || version == null || version.length != Long.BYTES
            ? version
            : ByteBuffer.allocate(2 * Long.BYTES).put(version).putLong(used).array();
    CompletableFuture<SchemaInfo> lookup = client.getSchemaByVersion(key);
    if (lookup.isDone() && !lookup.isCompletedExceptionally()) {
      return lookup;
    }
    return lookup.exceptionallyCompose(
        failure -> {
          if (!isConnectionFailure(failure) || System.nanoTime() - deadline > 0) {
            return lookup;
          }
          Executor later =
              CompletableFuture.delayedExecutor(
                  Backoff.nanos(tries), TimeUnit.NANOSECONDS, Runnable::run);
          return CompletableFuture.supplyAsync(
                  () -> client.getSchemaByVersion(key).isCompletedExceptionally(), later)
              .thenCompose(
                  failureIsCached -> {
                    if (failureIsCached) {
                      suffix.compareAndSet(used, used + 1);
                    }
                    return lookUp(version, tries + 1, deadline);
                  });
        });
  }

  /** Pulsar's client has no class for a connection that is lost while it is being opened. */
  private static boolean isConnectionFailure(Throwable failure) {
    Throwable cause = failure.getCause();
    return failure instanceof IOException
        ? ClientErrors.openFailureKind(failure) == BrokerException.Kind.UNREACHABLE
        : cause != null && isConnectionFailure(cause);
  }

  @Override
  public CompletableFuture<SchemaInfo> getLatestSchema() {
    return client.getLatestSchema();
  }

  @Override
  public String getTopicName() {
    return client.getTopicName();
  }
}
