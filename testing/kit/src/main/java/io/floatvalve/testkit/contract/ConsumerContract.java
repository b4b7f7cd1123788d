package io.floatvalve.testkit.contract;

/** Tests of consumers that every adapter must pass on its real broker. */
public abstract class ConsumerContract extends Contract
    implements HandlerContract,
        ContentContract,
        RetryContract,
        ReplayContract,
        OrderContract,
        PrefetchContract,
        FlowContract,
        BackOffContract,
        MaxOutageContract,
        HandlerTimeoutContract,
        NamedExceptionContract,
        PauseContract,
        FleetContract,
        PullContract,
        BatchContract,
        RelayContract,
        EarlyAckContract,
        ConsumerLimitsContract,
        ConsumerCloseContract,
        MonitoringContract {
  /** Creates the tests. */
  protected ConsumerContract() {}
}
