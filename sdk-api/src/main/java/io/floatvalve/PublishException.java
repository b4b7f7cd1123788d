package io.floatvalve;

import io.floatvalve.internal.base.OutcomeText;
import java.util.List;
import java.util.Objects;

/** Thrown if the broker did not confirm one or more messages. */
public final class PublishException extends MessagingException {
  private static final long serialVersionUID = 1;

  private final transient List<PublishOutcome.Unconfirmed> unconfirmed;

  /** Creates an exception. The list must not be empty. */
  public PublishException(List<PublishOutcome.Unconfirmed> unconfirmed) {
    super(describe(Objects.requireNonNull(unconfirmed, "unconfirmed")), null);
    this.unconfirmed = List.copyOf(unconfirmed);
  }

  private static String describe(List<PublishOutcome.Unconfirmed> unconfirmed) {
    PublishOutcome.Unconfirmed first = unconfirmed.get(0);
    String why =
        OutcomeText.of(first.kind())
            + " ("
            + OutcomeText.of(first.reason())
            + "): "
            + first.detail();
    return unconfirmed.size() == 1
        ? "message not confirmed: " + why
        : unconfirmed.size() + " messages not confirmed, the first: " + why;
  }

  /** Returns every message that was not confirmed, with the reason. */
  public List<PublishOutcome.Unconfirmed> unconfirmed() {
    return unconfirmed;
  }

  /** Returns whether the broker may have stored at least one of the messages. */
  public boolean mayBeStored() {
    return unconfirmed.stream().anyMatch(PublishOutcome.Unconfirmed::mayBeStored);
  }
}
