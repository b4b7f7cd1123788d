package io.floatvalve.load;

/** The brokers that the load tests can start. */
public enum BrokerType {
  RABBIT,
  PULSAR
}
