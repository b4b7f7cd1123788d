package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.internal.MessagingSettings;
import io.floatvalve.simulation.broker.Instance;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An interceptor gives up on calls whose stage never completes. */
@SuppressWarnings("FutureReturnValueIgnored") // the consumer looks after these futures
final class InterceptorDeadlineTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  /** Dead-letters a message whose call has not ended after a second. */
  private static final class Deadline implements Interceptor {
    @Override
    public CompletionStage<?> handle(
        String source, Delivery<?> delivery, Callable<CompletionStage<?>> next) throws Exception {
      var ended = new CompletableFuture<Boolean>();
      next.call().thenRun(() -> ended.complete(true));
      Time.inBackground(
          () -> {
            Time.sleep(1);
            ended.complete(false);
          });
      return ended.thenApply(inTime -> inTime || delivery.deadLetter("it took too long"));
    }
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void callsThatHang_areDeadLettered_andTheConsumerGoesOn(boolean ordered, boolean publishes) {
    for (int i = 0; i < 10; i++) {
      time.broker.store("in", Message.of("hangs".getBytes(StandardCharsets.UTF_8)));
      time.broker.store("in", Message.of("good".getBytes(StandardCharsets.UTF_8)));
    }
    Instance instance =
        time.broker.connect(MessagingSettings.DEFAULTS.plusInterceptor(new Deadline()));
    Publisher<String> out = instance.publisher("out", Codec.text()).open();
    var in = instance.consumer("in", Codec.text()).concurrency(2).deadLetter("dead");
    List<String> calls = new ArrayList<>();

    (ordered ? in.ordered() : in)
        .startNonBlocking(
            delivery -> {
              calls.add(delivery.value());
              if (publishes) {
                out.publishAsync(delivery.value());
              }
              return delivery.value().equals("hangs")
                  ? new CompletableFuture<>()
                  : CompletableFuture.completedFuture(null);
            });

    Time.sleep(15);
    assertThat(time.broker.messages("in")).isEmpty();
    assertThat(calls).hasSize(20);
    assertThat(time.broker.messages("dead"))
        .map(each -> new String(each.payload(), StandardCharsets.UTF_8))
        .hasSize(10)
        .containsOnly("hangs");
  }
}
