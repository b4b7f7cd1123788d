package io.floatvalve.testkit.contract;

/**
 * Tests of publishers while the broker or the network fails. They need a broker that they can kill.
 */
public abstract class PublisherFaultContract extends Contract
    implements PublisherRecoveryContract,
        MissingConfirmContract,
        FailFastContract,
        LongJobContract,
        PublisherCloseFaultContract {
  /** Creates the tests. */
  protected PublisherFaultContract() {}
}
