package io.floatvalve.faults.load;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** A limited resource of the {@link ClientProcess} that a test can use up. */
enum Resource {
  /** When no heap is left, the JVM ends, because the test starts it with ExitOnOutOfMemoryError. */
  HEAP {
    @Override
    void exhaust() {
      Object[] blocks = {};
      while (true) {
        blocks = new Object[] {blocks, new byte[1 << 20]};
      }
    }
  },
  THREADS {
    @Override
    void exhaust() throws InterruptedException {
      CountDownLatch end = new CountDownLatch(1);
      try {
        while (true) {
          new Thread(() -> awaitQuietly(end), "useless").start();
        }
      } catch (OutOfMemoryError e) { // The process cannot start another thread.
        TimeUnit.MILLISECONDS.sleep(EXHAUSTED_MILLIS);
      } finally {
        end.countDown();
      }
    }
  },
  FILE_DESCRIPTORS {
    @Override
    void exhaust() throws InterruptedException {
      List<InputStream> open = new ArrayList<>();
      try {
        while (true) {
          open.add(new FileInputStream("/dev/null"));
        }
      } catch (IOException e) { // The process cannot open another file.
        TimeUnit.MILLISECONDS.sleep(EXHAUSTED_MILLIS);
      } finally {
        open.forEach(Resource::closeQuietly);
      }
    }
  };

  /** How long the resource stays used up. */
  static final int EXHAUSTED_MILLIS = 3_000;

  /** Uses all that is left of the resource, and releases it after some seconds. */
  abstract void exhaust() throws InterruptedException;

  private static void awaitQuietly(CountDownLatch end) {
    try {
      end.await();
    } catch (InterruptedException e) {
      // An interrupt ends the thread, too.
    }
  }

  private static void closeQuietly(InputStream file) {
    try {
      file.close();
    } catch (IOException e) {
      // Nothing was written to the file, so the failure has no effect.
    }
  }
}
