package io.floatvalve.internal.publish.threads;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the JVM running until the messages of {@code publishAsync} have their outcomes, so that a
 * {@code main} that ends without {@code close} loses none.
 *
 * <p>That takes one thread that is not a daemon. It first waits for a thread that has published to
 * end, and only then for the messages. Until then, the JVM would keep running anyway. So this
 * thread need not be started for each message, and does not delay the exit of an idle program.
 * Thread-safe.
 */
public final class JvmKeepAlive {
  private static final Logger LOG = LoggerFactory.getLogger(JvmKeepAlive.class);

  private final Iterable<UnfinishedPublishes> unfinished; // read anew from each publisher
  private volatile @Nullable Thread caller; // written under the lock of this object
  private @Nullable Thread keeper; // guarded by this object, like the next field
  private boolean closed;

  JvmKeepAlive(Iterable<UnfinishedPublishes> unfinished) {
    this.unfinished = unfinished;
  }

  /** Must be called by a thread that is not a daemon, after it has queued a message. */
  public void messageQueued() {
    if (caller == null) {
      watchCaller();
    }
  }

  private synchronized void watchCaller() {
    if (keeper == null && !closed) {
      try {
        Thread thread = new Thread(null, this::keepAlive, "floatvalve-keep-alive", 0, false);
        thread.setDaemon(false);
        thread.start();
        keeper = thread;
      } catch (Throwable e) { // such as an OutOfMemoryError; the next message tries again
        LOG.debug("Cannot start the thread that keeps the JVM running", e);
        return;
      }
    }
    caller = Thread.currentThread();
  }

  private void keepAlive() {
    for (Thread next = nextCaller(); next != null; next = nextCaller()) {
      try {
        next.join();
        forgetCaller(); // first, so that a message that the loop misses starts another round
        for (UnfinishedPublishes each : unfinished) {
          each.awaitBeforeExit();
        }
      } catch (InterruptedException e) {
        forgetCaller();
      }
    }
  }

  private synchronized void forgetCaller() {
    caller = null;
  }

  /** Returns null if the thread must end. */
  private synchronized @Nullable Thread nextCaller() {
    if (caller == null || closed) {
      keeper = null;
      return null;
    }
    return caller;
  }

  synchronized void close() {
    closed = true;
    if (keeper != null) {
      keeper.interrupt();
    }
  }
}
