package io.floatvalve.faults.partial;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Messaging;
import io.floatvalve.PublisherBuilder;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** What a {@link PartialEpisode} needs from a broker of which one part fails. */
interface PartialSetup<M extends Messaging> {
  /** Returns the parts of each consumer. */
  List<List<Part>> consumers();

  /** Creates what exists before the service starts. */
  void prepare() throws Exception;

  M connect();

  default void declare(M service, Part part) {}

  PublisherBuilder<byte[]> publisher(M service, Part part);

  ConsumerBuilder<byte[]> consumer(M service, List<Part> parts);

  /** Publishes with a plain client. Completes with whether the broker has confirmed the message. */
  CompletableFuture<Boolean> publishPlainly(Part part, int number);

  /** Causes the failure, and returns how long it must last at least. */
  Duration fail();

  void repair();

  /** Records what a plain client finds after the service was closed. */
  void readRest() throws Exception;
}
