package io.floatvalve.faults.broker;

/** The brokers that a run can start. */
public enum BrokerType {
  RABBIT,
  PULSAR
}
