package io.floatvalve.testkit;

import java.util.List;

/** Starts brokers that require a client certificate, and take the user's name from it. */
public final class CertificateLogin {
  private CertificateLogin() {}

  /** Starts a node that accepts no password, and knows the certificate with this common name. */
  public static RabbitNode startRabbit(TestAuthority authority, String name) {
    RabbitNode node = RabbitNode.startWithTls(authority);
    try {
      node.eval(
          """
          ok = rabbit_registry:register(auth_mechanism, <<"EXTERNAL">>, rabbit_auth_mechanism_ssl),
          application:set_env(rabbit, auth_mechanisms, ['EXTERNAL']),
          rabbit_auth_backend_internal:add_user(<<"CN=%1$s">>, <<"unused">>, <<"test">>),
          rabbit_auth_backend_internal:set_permissions(
            <<"CN=%1$s">>, <<"/">>, <<".*">>, <<".*">>, <<".*">>, <<"test">>).
          """
              .formatted(name));
      return node;
    } catch (RuntimeException e) {
      node.close();
      throw e;
    }
  }

  /** Starts a broker that also accepts {@link PulsarTokens}, because its own client uses one. */
  public static PulsarNode startPulsar(TestAuthority authority) {
    String provider = "org.apache.pulsar.broker.authentication.AuthenticationProviderTls";
    return PulsarNode.startWithTls(
        authority,
        List.of(),
        PulsarTokens.settings().stream()
            .map(each -> each.startsWith("authenticationProviders=") ? each + "," + provider : each)
            .toList());
  }
}
