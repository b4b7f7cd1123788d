package io.floatvalve.benchmarks.library;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.benchmarks.Progress;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.rabbitmq.ConsumeOptions;
import reactor.rabbitmq.OutboundMessage;
import reactor.rabbitmq.RabbitFlux;
import reactor.rabbitmq.Receiver;
import reactor.rabbitmq.ReceiverOptions;
import reactor.rabbitmq.SendOptions;
import reactor.rabbitmq.SenderOptions;

/** reactor-rabbitmq with publisher confirms and manual acknowledgements. */
public final class ReactorRabbit implements Library {
  private static final AMQP.BasicProperties PERSISTENT =
      new AMQP.BasicProperties.Builder().deliveryMode(2).build();

  private final reactor.rabbitmq.Sender sender;
  private final Receiver receiver;

  private static final class NumberedMessage extends OutboundMessage {
    private final int number;

    NumberedMessage(int number, String queue, byte[] payload) {
      super("", queue, PERSISTENT, payload);
      this.number = number;
    }
  }

  public ReactorRabbit(String uri) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(uri);
    sender = RabbitFlux.createSender(new SenderOptions().connectionFactory(factory));
    receiver = RabbitFlux.createReceiver(new ReceiverOptions().connectionFactory(factory));
  }

  @Override
  public void publish(String queue, byte[] payload, Progress progress) throws Exception {
    Flux<NumberedMessage> messages =
        Flux.range(0, progress.total())
            .doOnNext(progress::awaitPlannedTime)
            .map(number -> new NumberedMessage(number, queue, payload));
    Disposable sending =
        sender
            .sendWithTypedPublishConfirms(
                messages, new SendOptions().maxInFlight(WINDOW).trackReturned(true))
            .subscribe(
                result -> {
                  if (result.isAck() && !result.isReturned()) {
                    progress.countMessage(result.getOutboundMessage().number);
                  }
                });
    progress.awaitAllMessages();
    sending.dispose();
  }

  @Override
  public void consume(String queue, Progress progress) throws Exception {
    Disposable consuming =
        receiver
            .consumeManualAck(queue, new ConsumeOptions().qos(WINDOW))
            .subscribe(
                delivery -> {
                  delivery.ack();
                  progress.countMessage(0);
                });
    progress.awaitAllMessages();
    consuming.dispose();
  }

  @Override
  public void close() {
    sender.close();
    receiver.close();
  }
}
