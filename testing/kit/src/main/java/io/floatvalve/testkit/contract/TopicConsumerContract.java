package io.floatvalve.testkit.contract;

/** The tests of consumers for a broker whose topics have subscriptions. */
public abstract class TopicConsumerContract extends ConsumerContract
    implements SubscriptionContract {
  /** Creates the tests. */
  protected TopicConsumerContract() {}
}
