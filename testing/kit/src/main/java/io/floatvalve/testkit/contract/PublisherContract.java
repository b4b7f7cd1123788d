package io.floatvalve.testkit.contract;

/** Tests of publishers that every adapter must pass on its real broker. */
public abstract class PublisherContract extends Contract
    implements PublishOutcomeContract, CallbackContract, PublisherCloseContract {
  /** Creates the tests. */
  protected PublisherContract() {}
}
