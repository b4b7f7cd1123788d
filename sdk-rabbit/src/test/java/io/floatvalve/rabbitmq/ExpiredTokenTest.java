package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** The broker checks OAuth 2 tokens, and the first token of each test expires. */
@NeedsRabbit(ownProcess = true)
class ExpiredTokenTest {
  private static final byte[] KEY = "a key that only this test knows.".getBytes(UTF_8);
  private static RabbitNode node;

  private final Instant expiry = Instant.now().plusSeconds(5);
  private volatile String token = tokenUntil(expiry);
  private final ConsumerFixture fixture =
      new ConsumerFixture(
          node, RabbitMessaging.builder().uri(node.uri()).credentials("shop", () -> token));
  private final RabbitMessaging messaging = fixture.messaging;

  /** A channel forgets the permissions that it has checked at each tick. */
  @BeforeAll
  static void startBroker() {
    node = RabbitNode.start();
    node.eval(
        """
        {ok, File} = application:get_env(rabbit, enabled_plugins_file),
        ok = file:write_file(File, "[rabbitmq_auth_backend_oauth2]."),
        {ok, _, _} = rabbit_plugins:ensure(File),
        Key = #{<<"alg">> => <<"HS256">>, <<"kty">> => <<"oct">>, <<"k">> => <<"%s">>},
        application:set_env(rabbitmq_auth_backend_oauth2, resource_server_id, <<"rabbitmq">>),
        application:set_env(rabbitmq_auth_backend_oauth2, key_config,
            [{signing_keys, #{<<"test">> => {map, Key}}}]),
        application:set_env(rabbit, channel_tick_interval, 200),
        application:set_env(rabbit, auth_backends,
            [rabbit_auth_backend_internal, rabbit_auth_backend_oauth2]).
        """
            .formatted(base64(KEY)));
  }

  @AfterAll
  static void stopBroker() {
    node.close();
  }

  @AfterEach
  void disconnect() {
    fixture.close();
  }

  private static String base64(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }

  private static String tokenUntil(Instant end) {
    String header = "{\"alg\":\"HS256\",\"kid\":\"test\",\"typ\":\"JWT\"}";
    String claims =
        """
        {"sub": "shop", "aud": ["rabbitmq"], "exp": %d,
         "scope": ["rabbitmq.configure:*/*", "rabbitmq.read:*/*", "rabbitmq.write:*/*"]}
        """
            .formatted(end.getEpochSecond());
    String signed = base64(header.getBytes(UTF_8)) + "." + base64(claims.getBytes(UTF_8));
    try {
      Mac mac = Mac.getInstance("HmacSHA256");
      mac.init(new SecretKeySpec(KEY, "HmacSHA256"));
      return signed + "." + base64(mac.doFinal(signed.getBytes(UTF_8)));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(e);
    }
  }

  private void renewToken() {
    token = tokenUntil(Instant.now().plus(Duration.ofHours(1)));
  }

  private void awaitExpiry() {
    eventually().until(() -> Instant.now().isAfter(expiry.plusSeconds(1)));
  }

  private static void awaitConfirm(Publisher<String> publisher) {
    eventually()
        .atMost(Duration.ofSeconds(30))
        .until(() -> publisher.publishAsync("m").get().kind() == Kind.CONFIRMED);
  }

  @Test
  void laterPublishersAndConsumers_useANewToken() throws Exception {
    String queue = fixture.queue("classic");
    Publisher<String> first = messaging.publisher(queue, Codec.text()).open();
    renewToken();
    awaitExpiry();

    List<String> handled = new CopyOnWriteArrayList<>();
    messaging.consumer(queue, Codec.text()).start(each -> handled.add(each.value()));
    awaitConfirm(first);

    eventually().until(() -> !handled.isEmpty());
  }

  /** Floatvalve does not read such a token, so only the broker's refusal shows its end. */
  @Test
  void tokenOfTheConnectionFactory_isReplacedAfterARefusal() throws Exception {
    try (RabbitMessaging other =
        watch(
            RabbitMessaging.builder()
                .uri(node.uri())
                .connectionFactory(factory -> factory.setPassword(token))
                .build())) {
      Publisher<String> publisher = other.publisher(fixture.queue("classic"), Codec.text()).open();
      renewToken();
      awaitExpiry();

      awaitConfirm(publisher);
    }
  }

  @Test
  void staleToken_isNamedUntilTheSupplierHasANewOne() throws Exception {
    Publisher<String> publisher =
        messaging.publisher(fixture.queue("classic"), Codec.text()).open();
    awaitExpiry();

    var unused = publisher.publishAsync("m");

    eventually()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(
            () ->
                assertThat(messaging.health().findings().toString())
                    .contains("not-connected", "user 'shop'", "token expired")
                    .doesNotContain("network", token));
    renewToken();
    awaitConfirm(publisher);
    eventually().until(() -> messaging.health().status() != Health.Status.DOWN);
  }
}
