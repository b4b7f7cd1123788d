package io.floatvalve.internal.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class FailingKeysTest {
  private final Map<String, Integer> messages = new HashMap<>();
  private final FailingKeys keys = new FailingKeys(key -> messages.getOrDefault(key, 0), 0);
  private long now;

  private void fail(String key, int waiting) {
    keys.failed(key, ++now);
    messages.put(key, 1 + waiting);
  }

  private void succeed(String key, int times) {
    for (int i = 0; i < times; i++) {
      keys.succeeded(key, ++now);
    }
  }

  @Test
  void othersAreBlocked_whileOverATenthWaitBehindOtherKeys() {
    succeed("good", 1_000);
    fail("a", 0);
    fail("b", 5);
    fail("c", 5);

    succeed("good", 80);
    assertThat(keys.areOthersBlocked("a")).isTrue();
    succeed("good", 2);
    assertThat(keys.areOthersBlocked("a")).isFalse();
  }

  @Test
  void messagesBehindTheKeyItself_doNotCount() {
    fail("a", 1_000);

    assertThat(keys.areOthersBlocked("a")).isFalse();
  }

  @Test
  void keysThatBeganToFailApart_doNotCountForEachOther() {
    fail("a", 100);
    succeed("b", 1);
    fail("b", 100);

    assertThat(keys.areOthersBlocked("a")).isFalse();
    assertThat(keys.areOthersBlocked("b")).isFalse();
  }

  @Test
  void keyThatSucceedsOrEnds_noLongerCounts() {
    fail("a", 0);
    fail("b", 100);
    fail("c", 100);

    succeed("b", 1);
    messages.remove("c");
    keys.forgetKeysWithoutMessages();
    messages.put("c", 100);

    assertThat(keys.areOthersBlocked("a")).isFalse();
  }
}
