package recipes;

import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

final class TopicPublishers<T> {
  private final Map<String, Publisher<T>> open =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private final int limit;
  private final Function<String, Publisher<T>> opener;

  TopicPublishers(int limit, Function<String, Publisher<T>> opener) {
    this.limit = limit;
    this.opener = opener;
  }

  synchronized CompletableFuture<PublishOutcome> publishAsync(String topic, T value) {
    if (open.size() >= limit && !open.containsKey(topic)) {
      String leastRecentlyUsed = open.keySet().iterator().next();
      open.remove(leastRecentlyUsed).close(); // waits for the outcomes of its messages
    }
    return open.computeIfAbsent(topic, opener).publishAsync(value);
  }
}
