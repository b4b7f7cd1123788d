package io.floatvalve.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class RefreshingCacheTest {
  private static final Duration EVERY = Duration.ofSeconds(2);
  private static final Duration OLDEST = Duration.ofSeconds(10);

  private final List<CompletableFuture<String>> requests = new ArrayList<>();
  private long now;
  private final RefreshingCache<String, String> known =
      new RefreshingCache<>(
          EVERY,
          OLDEST,
          key -> {
            requests.add(new CompletableFuture<>());
            return requests.get(requests.size() - 1);
          },
          () -> now);

  @Test
  void firstRead_isEmpty_andStartsOneRequest() {
    assertThat(known.of("q")).isEmpty();
    now += EVERY.toNanos() * 5;
    assertThat(known.of("q")).isEmpty();

    assertThat(requests).hasSize(1);
  }

  @Test
  void oldAnswer_isReturned_whileANewOneIsRequested() {
    known.of("q");
    requests.get(0).complete("one");
    now += EVERY.toNanos() - 1;
    assertThat(known.of("q")).contains(new RefreshingCache.Cached<>("one", EVERY.minusNanos(1)));
    assertThat(requests).hasSize(1);

    now += 1;
    assertThat(known.of("q")).map(RefreshingCache.Cached::value).contains("one");
    assertThat(requests).hasSize(2);
    requests.get(1).complete("two");

    assertThat(known.of("q")).contains(new RefreshingCache.Cached<>("two", Duration.ZERO));
  }

  @Test
  void tooOldAnswer_isNotReturned() {
    known.of("q");
    requests.get(0).complete("one");
    now += OLDEST.toNanos();
    assertThat(known.of("q")).isPresent();
    now += 1;

    assertThat(known.of("q")).isEmpty();
  }

  @Test
  void failedRequest_keepsTheLastAnswer_andIsReported() {
    known.of("q");
    requests.get(0).complete("one");
    now += EVERY.toNanos();
    known.of("q");
    requests.get(1).completeExceptionally(new IOException("status 401"));

    assertThat(known.of("q")).map(RefreshingCache.Cached::value).contains("one");
    assertThat(known.whyEmpty("q")).isEqualTo("status 401");
    now += EVERY.toNanos();
    known.of("q");
    assertThat(requests).as("requests, including one after the failure").hasSize(3);
    assertThat(known.whyEmpty("other")).isEqualTo("no answer yet");
    requests.get(2).complete("two");
    assertThat(known.whyEmpty("q")).isEqualTo("no answer yet");
  }

  @Test
  void keysThatNobodyReads_makeRoomForNewOnes() {
    for (int i = 0; i <= 10_000; i++) {
      known.of("q" + i);
      requests.get(i).complete("answer");
      now += EVERY.toNanos();
    }

    assertThat(known.of("q10000")).isPresent();
  }
}
