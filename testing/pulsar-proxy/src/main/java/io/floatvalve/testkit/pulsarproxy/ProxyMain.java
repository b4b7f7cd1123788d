package io.floatvalve.testkit.pulsarproxy;

import java.io.OutputStream;
import java.util.Optional;
import org.apache.pulsar.broker.ServiceConfiguration;
import org.apache.pulsar.broker.authentication.AuthenticationService;
import org.apache.pulsar.client.impl.auth.AuthenticationDisabled;
import org.apache.pulsar.proxy.server.ProxyConfiguration;
import org.apache.pulsar.proxy.server.ProxyService;

/**
 * Runs Pulsar's proxy for the binary protocol until its standard input ends. It listens on
 * 127.0.0.1 only, and prints {@code READY} when clients can connect.
 */
public final class ProxyMain {
  private static final String LOOPBACK = "127.0.0.1";

  private ProxyMain() {}

  /**
   * Runs the proxy.
   *
   * @param args the port for clients, and the service URL of the broker
   */
  public static void main(String[] args) {
    try {
      ProxyService proxy =
          new ProxyService(
              configuration(Integer.parseInt(args[0]), args[1]),
              new AuthenticationService(new ServiceConfiguration()),
              AuthenticationDisabled.INSTANCE);
      proxy.start();
      System.out.println("READY " + proxy.getServiceUrl());
      System.in.transferTo(OutputStream.nullOutputStream());
      Runtime.getRuntime().halt(0); // the proxy has nothing to store
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static ProxyConfiguration configuration(int port, String brokerUrl) {
    ProxyConfiguration c = new ProxyConfiguration();
    c.setClusterName("floatvalve");
    c.setBindAddress(LOOPBACK);
    c.setAdvertisedAddress(LOOPBACK);
    c.setServicePort(Optional.of(port));
    c.setBrokerServiceURL(brokerUrl);
    c.setBrokerProxyAllowedIPAddresses(LOOPBACK);
    c.setBrokerProxyAllowedTargetPorts("*"); // the default allows only 6650 and 6651
    c.setNumIOThreads(2);
    return c;
  }
}
