package io.floatvalve.rabbitmq.internal.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.rabbitmq.RecordingListener;
import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConfirmHandlerTest {
  private final RecordingListener recorded = new RecordingListener();
  private final ConfirmHandler handler = new ConfirmHandler(recorded, 7);

  private static BasicProperties propertiesWithSendId(long sendId) {
    Map<String, Object> headers =
        Map.of(StoredHeaders.SEND_ID, ByteBuffer.allocate(8).putLong(sendId).array());
    return new BasicProperties.Builder().headers(headers).build();
  }

  private void returnMessage(String exchange, BasicProperties properties) {
    handler.handleReturn(312, "NO_ROUTE", exchange, "key", properties, new byte[0]);
  }

  private static ShutdownSignalException channelClosed(int code, String text) {
    return new ShutdownSignalException(
        false, false, new AMQP.Channel.Close.Builder().replyCode(code).replyText(text).build(), "");
  }

  @Test
  void returnedMessage_isReportedWithItsSequenceNumber() {
    long last = (1L << 40) - 1;

    returnMessage("e", propertiesWithSendId(ConfirmHandler.sendId(7, 1)));
    returnMessage("e", propertiesWithSendId(ConfirmHandler.sendId(7, last)));

    assertThat(recorded.events)
        .containsExactly(
            "returned 1 312 NO_ROUTE 'e' 'key'", "returned " + last + " 312 NO_ROUTE 'e' 'key'");
  }

  @ParameterizedTest
  @ValueSource(longs = {(1 << 24) - 1, 1 << 24, (1 << 24) + 1, Long.MAX_VALUE})
  void returnedMessage_isReported_withAnyChannelNumber(long generation) {
    ConfirmHandler highest = new ConfirmHandler(recorded, generation);

    highest.handleReturn(
        312, "x", "", "", propertiesWithSendId(ConfirmHandler.sendId(generation, 5)), new byte[0]);

    highest.handleReturn(312, "x", "", "", new BasicProperties(), new byte[0]);

    assertThat(recorded.events).singleElement().asString().startsWith("returned 5 ");
  }

  @Test
  void returnedMessageWithoutValidHeader_isIgnored() {
    returnMessage("e", new BasicProperties());
    returnMessage("e", propertiesWithSendId(ConfirmHandler.sendId(6, 1)));
    returnMessage(
        "e", new BasicProperties.Builder().headers(Map.of(StoredHeaders.SEND_ID, "text")).build());
    returnMessage(
        "e",
        new BasicProperties.Builder().headers(Map.of(StoredHeaders.SEND_ID, new byte[3])).build());

    assertThat(recorded.events).isEmpty();
  }

  @Test
  void acksAndNacks_areReportedInOrder() {
    handler.handleAck(3, false);
    handler.handleNack(2, true);
    handler.handleAck(0, true);

    assertThat(recorded.events).containsExactly("confirmed 3", "nacked 2*", "confirmed 0*");
  }

  @Test
  void lostChannel_isReportedOnceWithTheBrokersReason() {
    handler.handleChannelLoss(channelClosed(404, "NOT_FOUND - no exchange 'x'"));
    handler.handleChannelLoss(channelClosed(406, "PRECONDITION_FAILED"));
    handler.handleAck(1, false);
    handler.blocked("memory");

    assertThat(recorded.events).containsExactly("lost channel 404 NOT_FOUND - no exchange 'x'");
  }

  @Test
  void stoppedConfirmHandler_reportsNothing() {
    handler.stop();

    handler.handleAck(1, false);
    handler.handleNack(1, false);
    returnMessage("e", new BasicProperties());
    handler.blocked("memory");
    handler.unblocked();
    handler.handleChannelLoss(channelClosed(404, "x"));

    assertThat(recorded.events).isEmpty();
  }

  @Test
  void exceptionOfTheListener_isCaught() {
    PublishLink.Listener failing =
        (PublishLink.Listener)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {PublishLink.Listener.class},
                (proxy, method, arguments) -> {
                  throw new AssertionError("listener failed");
                });
    ConfirmHandler tested = new ConfirmHandler(failing, 7);

    assertThatCode(
            () -> {
              tested.handleAck(1, false);
              tested.handleNack(1, false);
              tested.handleReturn(312, "x", "", "", new BasicProperties(), new byte[0]);
              tested.handleReturn(
                  312, "x", "", "", propertiesWithSendId(ConfirmHandler.sendId(7, 1)), new byte[0]);
              tested.blocked("x");
              tested.unblocked();
              tested.handleChannelLoss(channelClosed(404, "x"));
            })
        .doesNotThrowAnyException();
  }
}
