package io.floatvalve.faults.load;

import java.io.PrintStream;
import java.time.Duration;
import java.util.List;

/**
 * What all episodes of a {@link LoadScenario} have in common.
 *
 * @param messages the maximum number of messages, without those of the {@link HostileClient}
 * @param time how long to publish, at a constant rate
 * @param faults the names of the faults to cause, or an empty list for all faults
 * @param out takes a line for each fault
 */
public record Load(int messages, Duration time, List<String> faults, PrintStream out) {}
