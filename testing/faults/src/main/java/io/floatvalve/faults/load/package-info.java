/** The scenario in which connections, queues, brokers or the process fail under load. */
@org.jspecify.annotations.NullMarked
package io.floatvalve.faults.load;
