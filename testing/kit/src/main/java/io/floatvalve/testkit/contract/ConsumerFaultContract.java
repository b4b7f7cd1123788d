package io.floatvalve.testkit.contract;

/**
 * Tests of consumers while the broker or the network fails. They need a broker that they can kill.
 */
public abstract class ConsumerFaultContract extends Contract
    implements ConsumerRecoveryContract,
        LostAcknowledgementContract,
        ConsumerCloseFaultContract,
        RelayFaultContract,
        LatencyContract,
        DistanceContract,
        FleetFaultContract {
  /** Creates the tests. */
  protected ConsumerFaultContract() {}
}
