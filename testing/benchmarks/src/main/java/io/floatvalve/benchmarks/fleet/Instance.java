package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Address;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/** One instance of the consuming application, with its own connection. */
interface Instance extends Closeable {
  /** The code of the application. It throws to have the messages delivered again. */
  interface Handler {
    void handle(List<byte[]> payloads);
  }

  /** Means that the instance cannot reach the service that its handler calls. */
  final class Refusal extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  /** Creates the client, which does not consume yet. */
  static Instance connect(Setting setting, Address address) throws IOException {
    if (setting != Setting.PEER) {
      return new FloatvalveInstance(address, setting.prefetch);
    }
    return address.isPulsar() ? new PulsarClientInstance(address) : new SpringInstance(address);
  }

  void start(String queue, int batch, Handler handler) throws IOException;

  void pause();

  void resume();
}
