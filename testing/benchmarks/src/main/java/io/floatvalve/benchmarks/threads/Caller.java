package io.floatvalve.benchmarks.threads;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.Usage;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The process of one library. It reads the name of a {@link Row} from each line of its input, runs
 * that, and prints how many calls have failed.
 */
final class Caller {
  private static final int PAYLOAD_BYTES = 100;

  private Caller() {}

  /**
   * Takes the URL of the broker, a queue, whether to use the plain client, and the {@link Row.Use}.
   */
  public static void main(String[] args) throws Exception {
    Address broker = new Address(args[0], null);
    Library library =
        Boolean.parseBoolean(args[2])
            ? Library.plain(broker, new Usage().blockIfQueueFull(true))
            : new FloatvalveLibrary(broker.connect(), new Usage());
    Runtime.getRuntime().addShutdownHook(new Thread(() -> close(library)));
    Callable<Boolean> call = prepare(library, args[1], Row.Use.valueOf(args[3]));
    System.out.println("ready");
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      System.out.println(countFailures(Row.valueOf(line), call));
    }
    Runtime.getRuntime().halt(0);
  }

  /** Returns a call that says whether it has succeeded. */
  private static Callable<Boolean> prepare(Library library, String queue, Row.Use use)
      throws IOException {
    Library.Sender sender = library.openSender(queue);
    return switch (use) {
      case PUBLISH -> () -> sender.send(0);
      case REQUEST -> {
        Library.Requester requester = library.openRequester(queue);
        yield () -> {
          requester.request(new byte[PAYLOAD_BYTES]);
          return true;
        };
      }
      case EXIT_IN_CALLBACK -> () -> sender.sendAsync(0).thenRun(() -> System.exit(0)).isDone();
      case EXIT_IN_HANDLER -> {
        library.listen(queue, number -> System.exit(0));
        yield () -> sender.send(0);
      }
    };
  }

  private static int countFailures(Row row, Callable<Boolean> call) throws Exception {
    CountDownLatch started = new CountDownLatch(row.threads);
    AtomicInteger succeeded = new AtomicInteger();
    ExecutorService threads = row.isVirtual() ? virtualThreads() : Executors.newCachedThreadPool();
    for (int i = 0; i < row.threads; i++) {
      var unused =
          threads.submit(
              () -> {
                started.countDown();
                started.await(); // or the first callers would be done before the last ones exist
                for (int n = 0; n < row.callsOfEach && call.call(); n++) {
                  succeeded.incrementAndGet();
                }
                return row;
              });
    }
    threads.shutdown();
    boolean unused = threads.awaitTermination(1, TimeUnit.MINUTES);
    return row.threads * row.callsOfEach - succeeded.get();
  }

  /** The project is compiled for Java 17. */
  private static ExecutorService virtualThreads() throws ReflectiveOperationException {
    return (ExecutorService)
        Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
  }

  private static void close(Library library) {
    try {
      library.close();
    } catch (Exception e) {
      System.err.println("The client could not be closed: " + e);
    }
  }
}
