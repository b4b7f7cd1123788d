package io.floatvalve.benchmarks.threads;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.benchmarks.broker.Address;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.UUID;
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

  /** Takes the URL of the broker, whether to use the plain client, and the {@link Row.Use}. */
  public static void main(String[] args) throws Exception {
    Client client = connect(new Address(args[0], null), Boolean.parseBoolean(args[1]));
    Runtime.getRuntime().addShutdownHook(new Thread(() -> close(client)));
    Client.Call call = prepare(client, Row.Use.valueOf(args[2]));
    System.out.println("ready");
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      System.out.println(countFailures(Row.valueOf(line), call));
    }
    Runtime.getRuntime().halt(0);
  }

  private static Client connect(Address broker, boolean plain) throws Exception {
    String queue = "threads-" + UUID.randomUUID();
    if (!plain) {
      return new FloatvalveClient(broker, queue);
    }
    return broker.isPulsar()
        ? new PlainPulsarClient(broker.url(), queue)
        : new PlainRabbitClient(broker.url(), queue);
  }

  private static Client.Call prepare(Client client, Row.Use use) throws Exception {
    Runnable exit = () -> System.exit(0);
    return switch (use) {
      case PUBLISH -> client::publish;
      case REQUEST -> client.openRequester();
      case EXIT_IN_CALLBACK -> payload -> client.publishAsync(payload, exit);
      case EXIT_IN_HANDLER -> {
        client.consume(exit);
        yield client::publish;
      }
    };
  }

  private static int countFailures(Row row, Client.Call call) throws Exception {
    CountDownLatch started = new CountDownLatch(row.threads);
    AtomicInteger succeeded = new AtomicInteger();
    ExecutorService threads = row.isVirtual() ? virtualThreads() : Executors.newCachedThreadPool();
    for (int i = 0; i < row.threads; i++) {
      var unused =
          threads.submit(
              () -> {
                started.countDown();
                started.await(); // or the first callers would be done before the last ones exist
                for (int n = 0; n < row.callsOfEach; n++) {
                  call.run(new byte[PAYLOAD_BYTES]);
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

  private static void close(Client client) {
    try {
      client.close();
    } catch (Exception e) {
      System.err.println("The client could not be closed: " + e);
    }
  }
}
