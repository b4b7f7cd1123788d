package io.floatvalve.internal.publish.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.publish.state.PublisherState.Event;
import org.junit.jupiter.api.Test;

class PublisherStateTest {

  @Test
  void closedPublisher_neverAcceptsMessagesAgain() {
    for (PublisherState state : PublisherState.values()) {
      for (Event event : Event.values()) {
        PublisherState after = state.on(event);
        if (state == PublisherState.CLOSED) {
          assertThat(after).isEqualTo(PublisherState.CLOSED);
        }
        if (state.closing()) {
          assertThat(after.accepts()).as("state %s after the event %s", state, event).isFalse();
        }
      }
    }
  }

  @Test
  void closingPublisher_sendsIfItIsConnected() {
    for (PublisherState state : PublisherState.values()) {
      if (state != PublisherState.CLOSED) {
        assertThat(state.on(Event.CLOSE).sends()).as("state %s", state).isEqualTo(state.sends());
      }
    }
  }

  @Test
  void lostConnection_stopsSendingUntilReconnected() {
    for (PublisherState state : PublisherState.values()) {
      PublisherState lost = state.on(Event.LOST);
      for (Event event : Event.values()) {
        if (event != Event.CONNECTED) {
          assertThat(lost.on(event).sends())
              .as("state %s after the events LOST and %s", state, event)
              .isFalse();
        }
      }
      assertThat(lost.on(Event.CONNECTED).sends()).isEqualTo(state != PublisherState.CLOSED);
    }
  }

  @Test
  void publisher_sendsOnlyIfConnectedAndNotBlocked() {
    assertThat(PublisherState.OPEN.on(Event.BLOCKED).sends()).isFalse();
    assertThat(PublisherState.OPEN.on(Event.BLOCKED).on(Event.UNBLOCKED))
        .isEqualTo(PublisherState.OPEN);
    assertThat(PublisherState.CLOSING.on(Event.BLOCKED).on(Event.UNBLOCKED))
        .isEqualTo(PublisherState.CLOSING);
    assertThat(PublisherState.RECOVERING.on(Event.UNBLOCKED)).isEqualTo(PublisherState.RECOVERING);
    assertThat(PublisherState.RECOVERING.on(Event.BLOCKED)).isEqualTo(PublisherState.RECOVERING);
  }

  @Test
  void publisher_acceptsMessages_untilItIsClosed() {
    for (PublisherState state : PublisherState.values()) {
      assertThat(state.accepts()).as("state %s", state).isEqualTo(!state.closing());
    }
    assertThat(PublisherState.OPEN.accepts()).isTrue();
    assertThat(PublisherState.RECOVERING.accepts()).isTrue();
    assertThat(PublisherState.CLOSING.accepts()).isFalse();
  }
}
