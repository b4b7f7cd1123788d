package io.floatvalve.internal.publish;

import io.floatvalve.internal.publish.message.PublisherSettings;
import java.util.Collection;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns an application that opens a publisher for each message, and never closes it. Guarded by the
 * monitor of {@link Publishers}.
 */
final class DuplicatePublishers {
  private static final Logger LOG = LoggerFactory.getLogger(DuplicatePublishers.class);

  /** More than one for each of the 200 threads of a web server. */
  private static final int WARN_AT = 256;

  private final Collection<PublisherSettings> open;
  private boolean warned;

  DuplicatePublishers(Collection<PublisherSettings> open) {
    this.open = open;
  }

  void opened(PublisherSettings latest) {
    if (!warned && open.size() >= WARN_AT && countLike(latest) >= WARN_AT) {
      warned = true;
      LOG.warn("{}", describe(latest));
    }
  }

  /** Returns the warning about the heap, after its likely cause if most publishers are the same. */
  String explain(String heapWarning, PublisherSettings latest) {
    if (warned || countLike(latest) <= Math.max(2, open.size() / 2)) {
      return heapWarning;
    }
    warned = true;
    return describe(latest) + ". If you need them all: " + heapWarning;
  }

  private long countLike(PublisherSettings latest) {
    return open.stream()
        .filter(
            each -> each.address().equals(latest.address()) && each.name().equals(latest.name()))
        .count();
  }

  private String describe(PublisherSettings latest) {
    return countLike(latest)
        + " publishers for "
        + latest.address()
        + " are open, probably because the application opens one for each message. A publisher is"
        + " thread-safe: open it once, and reuse it";
  }
}
