package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static shop.PlainClient.numbers;

import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsRabbit;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.amqp.core.Message;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.connection.SimpleRoutingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.expression.common.LiteralExpression;
import shop.ConfirmedSenderTest.Moved;

/** A switched listener or a {@code @FloatvalveListener} sends with a {@code RabbitTemplate}. */
@NeedsRabbit
final class TemplateListenersTest extends SwitchFixture {
  private static final List<String> ALL = numbers(200);

  enum Template {
    ROUTING_FACTORY,
    CACHE_MODE_CONNECTION,
    TEN_CHANNELS,
    TRANSACTIONS,
    SIMPLE_CONFIRMS,
    CORRELATED_CONFIRMS,
    OWN_POST_PROCESSOR,
    MOCK
  }

  static Stream<Arguments> templates() {
    return Stream.of(Template.values())
        .flatMap(each -> Stream.of(Arguments.of(each, true), Arguments.of(each, false)));
  }

  /** There are more calls at once than the ten channels. */
  @ParameterizedTest
  @MethodSource("templates")
  void eachMessage_isHandledOnce_andSentOnce(Template kind, boolean switched) throws Exception {
    String target = client.newQueue("classic");
    client.send(queue, ALL);
    var mock = new MockTemplate();
    var service = service(switched).with(properties(kind)).with(property("concurrency=16"));
    service.withBean(
        RabbitTemplate.class, () -> kind == Template.MOCK ? mock : template(kind, service));

    start(service, switched, body -> send(kind, service.template(), target, body));

    eventually().until(() -> calls.size() >= ALL.size());
    assertThat(service.floatvalveConsumes(queue)).isTrue();
    eventually().until(() -> mock.sent.size() + client.count(target) >= ALL.size());
    service.close();
    assertThat(calls).containsExactlyInAnyOrderElementsOf(ALL);
    assertThat(client.count(queue) + client.count(queue + ".rejected")).isZero();
    String suffix = kind == Template.OWN_POST_PROCESSOR ? " signed" : "";
    assertThat(kind == Template.MOCK ? mock.sent : client.take(target, 0))
        .containsExactlyInAnyOrderElementsOf(ALL.stream().map(each -> each + suffix).toList());
  }

  private static String[] properties(Template kind) {
    String spring = "spring.rabbitmq.";
    return switch (kind) {
      case CACHE_MODE_CONNECTION -> new String[] {spring + "cache.connection.mode=connection"};
      case TEN_CHANNELS ->
          new String[] {
            spring + "cache.channel.size=10", spring + "cache.channel.checkout-timeout=5m"
          };
      case SIMPLE_CONFIRMS -> new String[] {spring + "publisher-confirm-type=simple"};
      case CORRELATED_CONFIRMS ->
          new String[] {
            spring + "publisher-confirm-type=correlated", spring + "publisher-returns=true"
          };
      default -> new String[0];
    };
  }

  private static RabbitTemplate template(Template kind, ListenerService service) {
    var factory = service.context.getBean(CachingConnectionFactory.class);
    var template = new RabbitTemplate(factory);
    template.setChannelTransacted(kind == Template.TRANSACTIONS);
    if (kind == Template.ROUTING_FACTORY) {
      var routing = new SimpleRoutingConnectionFactory();
      routing.setTargetConnectionFactories(Map.of("acme", factory));
      template.setConnectionFactory(routing);
      template.setSendConnectionFactorySelectorExpression(new LiteralExpression("acme"));
    }
    if (kind == Template.OWN_POST_PROCESSOR) {
      template.setBeforePublishPostProcessors(
          message ->
              new Message(
                  (text(message) + " signed").getBytes(UTF_8), message.getMessageProperties()));
    }
    return template;
  }

  private static void send(Template kind, RabbitTemplate template, String target, String body)
      throws Exception {
    switch (kind) {
      case CORRELATED_CONFIRMS -> new ConfirmedSender(template).send("", target, body);
      case SIMPLE_CONFIRMS ->
          template.invoke(
              scoped -> {
                scoped.convertAndSend(target, body);
                scoped.waitForConfirmsOrDie(60_000);
                return null;
              });
      default -> template.convertAndSend(target, body);
    }
  }

  private static String text(Message message) {
    return new String(message.getBody(), UTF_8);
  }

  /** Like a mock of Mockito, it has no connection factory. */
  private static final class MockTemplate extends RabbitTemplate {
    final List<String> sent = new CopyOnWriteArrayList<>();

    @Override
    public void afterPropertiesSet() {}

    @Override
    public void send(String exchange, String key, Message message, CorrelationData correlation) {
      sent.add(text(message));
    }
  }

  /** With a round trip for each call, a listener 20 ms from its broker would make 50 a second. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callsDoNotWaitForTheBroker_andShareTheirRoundTrips(boolean switched) throws Exception {
    String target = client.newQueue("classic");
    FaultProxy ofSpring = proxy();
    AmqpTap frames = AmqpTap.on(ofSpring);
    var service =
        closeLater(new ListenerService(ofSpring.port(), switched))
            .with(
                "floatvalve.uri=%s,amqp://127.0.0.1:%d".formatted(broker.uri(), ofSpring.port()),
                property("concurrency=1"),
                property("prefetch=250"));
    start(service, switched, body -> service.template().convertAndSend(target, body));
    client.send(queue, List.of("opens the channels", "uses them"));
    client.take(target, 2);
    frames.clear();

    ofSpring.stall(Direction.FROM_BROKER);
    try {
      client.send(queue, ALL);
      client.takeEach(target, ALL);
    } finally {
      ofSpring.unstall();
    }

    assertThat(service.floatvalveConsumes(queue)).isTrue();
    service.close();
    assertThat(client.count(queue)).isZero();
    assertThat(frames.events(TemplateListenersTest::isResponse)).hasSizeLessThan(ALL.size() / 10);
  }

  private static boolean isResponse(AmqpTap.Event frame) {
    return frame.direction() == Direction.FROM_BROKER && frame.kind() == AmqpTap.Kind.METHOD;
  }

  private void start(ListenerService service, boolean switched, ListenerService.Work send) {
    ListenerService.Work work =
        body -> {
          calls.add(body);
          send.handle(body);
        };
    if (switched) {
      service.start(queue, work);
    } else {
      service.with("queue=" + queue).withBean(Moved.class, () -> new Moved(work)).start();
    }
  }
}
