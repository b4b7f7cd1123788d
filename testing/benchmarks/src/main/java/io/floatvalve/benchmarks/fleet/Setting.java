package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Address;
import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Consuming;
import io.floatvalve.benchmarks.library.FloatvalveLibrary;
import io.floatvalve.benchmarks.library.Library;
import io.floatvalve.benchmarks.library.PlainPulsar;
import io.floatvalve.benchmarks.library.SpringRabbit;
import io.floatvalve.benchmarks.library.Usage;
import java.io.IOException;

/** How the instances of a run consume. Each setting is a column of the results. */
enum Setting {
  DEFAULT("default", 0),
  /** The default once more, to show how much results vary. */
  AGAIN("again", 0),
  PREFETCH_4("4", 4),
  PREFETCH_32("32", 32),
  PREFETCH_250("250", 250),
  PREFETCH_1000("1000", 1_000),
  /** spring-rabbit or Pulsar's client. */
  PEER("peer", 0);

  /** The fixed prefetch, or 0 for the default of the library. */
  final int prefetch;

  private final String option;

  Setting(String option, int prefetch) {
    this.option = option;
    this.prefetch = prefetch;
  }

  /** Creates the client of one instance, which does not consume yet. */
  Library connect(Address address, int batch) throws IOException {
    Usage usage =
        new Usage()
            .consuming(
                batch == 1 ? Consuming.UNORDERED : Consuming.BATCHES, batch, FleetCase.BATCH_WAIT)
            .workers(FleetCase.HANDLERS, FleetCase.RETRY_DELAY)
            .prefetch(prefetch)
            .backOffOn(FleetCase.Outage.class);
    if (this != PEER) {
      return new FloatvalveLibrary(address.connect(), usage);
    }
    return address.isPulsar()
        ? new PlainPulsar(address, usage)
        : SpringRabbit.forConsuming(address, usage);
  }

  String title(Broker.Kind broker) {
    return switch (this) {
      case DEFAULT -> "default";
      case AGAIN -> "default again";
      case PEER -> broker.peer;
      default -> "prefetch " + prefetch;
    };
  }

  /** Returns the name on the command line. */
  @Override
  public String toString() {
    return option;
  }
}
