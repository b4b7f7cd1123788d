package io.floatvalve.internal.publish.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.PublishOutcome.Unknown;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks which outcome is reported for a message that was sent several times. */
final class FailedAttemptsTest {
  private static final Message MESSAGE = Message.of(new byte[0]);

  private static PublishOutcome outcome(Kind kind, int attempt) {
    String detail = "attempt " + attempt;
    return switch (kind) {
      case CONFIRMED -> new Confirmed();
      case RETURNED -> new Returned(MESSAGE, detail);
      case NACKED -> new Nacked(MESSAGE, detail);
      case UNKNOWN -> new Unknown(MESSAGE, Reason.CONNECTION_LOST, detail);
      case NOT_SENT -> new NotSent(MESSAGE, Reason.NO_CONNECTION, detail);
    };
  }

  @Test
  void outcomeIsUnknown_ifOneAttemptIsUnknownAndNoneIsConfirmed() {
    for (Kind first : List.of(Kind.UNKNOWN, Kind.NACKED)) {
      for (Kind second : List.of(Kind.UNKNOWN, Kind.NACKED)) {
        for (Kind last : Kind.values()) {
          FailedAttempts attempts = new FailedAttempts();
          attempts.add((Unconfirmed) outcome(first, 1));
          attempts.add((Unconfirmed) outcome(second, 2));

          Kind combined = attempts.combine(outcome(last, 3)).kind();

          List<Kind> all = List.of(first, second, last);
          Kind expected =
              last == Kind.CONFIRMED
                  ? Kind.CONFIRMED
                  : all.contains(Kind.UNKNOWN) ? Kind.UNKNOWN : Kind.NACKED;
          assertThat(combined).as("outcomes of the attempts: %s", all).isEqualTo(expected);
          assertThat(attempts.attempts()).isEqualTo(2);
        }
      }
    }
  }

  @Test
  void newestOutcome_isReported_ifAllHaveTheSameKind() {
    FailedAttempts attempts = new FailedAttempts();
    attempts.add((Unconfirmed) outcome(Kind.NACKED, 1));
    attempts.add((Unconfirmed) outcome(Kind.NACKED, 2));

    assertThat(attempts.combine(outcome(Kind.NOT_SENT, 3))).isEqualTo(outcome(Kind.NACKED, 2));
    assertThat(attempts.combine(outcome(Kind.NACKED, 3))).isEqualTo(outcome(Kind.NACKED, 3));
  }
}
