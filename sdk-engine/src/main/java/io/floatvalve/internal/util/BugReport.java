package io.floatvalve.internal.util;

/** The end of each log line about an exception that only a bug in Floatvalve can cause. */
public final class BugReport {

  /** Says where a report goes, and what it should contain. */
  public static final String REQUEST =
      "This is a bug in Floatvalve. Please report it in the issue tracker of Floatvalve's"
          + " repository, with this stack trace, the output of explain(), and the versions of"
          + " Floatvalve and the broker";

  private BugReport() {}
}
