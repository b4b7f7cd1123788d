package io.floatvalve.faults.deployments;

import java.io.Closeable;

/** One running process of a service. */
interface Instance {
  interface Starter {
    /** Starts an instance. They are numbered from 0. */
    Instance start(Deployment deployment, Source source, Work work, int number) throws Exception;
  }

  /** Stops it gracefully, as SIGTERM does. */
  void stop() throws Exception;

  static Instance startPlain(Deployment deployment, Source source, Work work, int number)
      throws Exception {
    PlainHandlers handlers = new PlainHandlers(deployment, work, number);
    Closeable consumer = source.consumePlainly(handlers);
    return () -> {
      try (consumer) {
        handlers.stop();
      }
    };
  }
}
