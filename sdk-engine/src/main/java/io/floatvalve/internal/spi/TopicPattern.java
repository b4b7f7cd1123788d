package io.floatvalve.internal.spi;

import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A regular expression for the topics of one Pulsar namespace. It is compared with names in the
 * form that it has itself: {@code orders-.*} with short names, and {@code shop/eu/orders-.*} with
 * names that begin with {@code shop/eu/}.
 */
public final class TopicPattern {
  // Flags, anchors, quoting and "any character but a slash" do not change the namespace.
  private static final Pattern IGNORED =
      Pattern.compile("\\\\[QE]|\\\\(?=[-./:])|\\[\\^/]|^(\\(\\?[a-z]+\\))?\\^?");
  private static final Pattern FORM =
      Pattern.compile("((?:persistent://)?([-=:.\\w]+/[-=:.\\w]+)/)?[^/]+");
  private static final Pattern RESERVED =
      Pattern.compile("__.*|.*(-RETRY|__transaction_pending_ack)");
  private static final Pattern NAMES_DLQ = Pattern.compile("(?i)DLQ");

  private final Pattern pattern;
  private final String prefix;
  private final String namespace;

  /** Throws {@link IllegalArgumentException} unless the pattern stays within one namespace. */
  public TopicPattern(Pattern pattern) {
    this.pattern = Objects.requireNonNull(pattern, "pattern");
    Matcher form = FORM.matcher(IGNORED.matcher(pattern.pattern()).replaceAll(""));
    if (!form.matches()) {
      throw new IllegalArgumentException(
          "the pattern '"
              + pattern
              + "' must describe persistent topics of one namespace: write 'orders-.*' or"
              + " 'tenant/namespace/orders-.*', and start a consumer for each namespace");
    }
    prefix = Objects.requireNonNullElse(form.group(1), "");
    namespace = Objects.requireNonNullElse(form.group(2), "public/default");
  }

  public String namespace() {
    return namespace;
  }

  /** Returns the name of a topic of the namespace, in the form of the pattern. */
  public String nameOf(String topic) {
    return prefix + topic.substring(topic.lastIndexOf('/') + 1);
  }

  /**
   * Compares the whole name. Retry and system topics never match, and a name that ends in {@code
   * -DLQ} only if the pattern asks for that ending.
   */
  public boolean matches(String name) {
    return pattern.matcher(name).matches()
        && (!name.endsWith("-DLQ") || matchesByItsEnding(name))
        && !RESERVED.matcher(name.substring(name.lastIndexOf('/') + 1)).matches();
  }

  /**
   * The text of the pattern is no proof: {@code orders.*|audit-DLQ} must skip {@code orders-DLQ}.
   */
  private boolean matchesByItsEnding(String name) {
    String withOtherEnding = name.substring(0, name.length() - 1) + "R";
    return NAMES_DLQ.matcher(pattern.pattern()).find()
        && !pattern.matcher(withOtherEnding).matches();
  }

  @Override
  public String toString() {
    return pattern.pattern();
  }
}
