package io.floatvalve.spring.internal.container;

import org.springframework.context.SmartLifecycle;

/**
 * Runs the {@link ContainerReport} when Spring has created all containers and started none. Spring
 * has no event for that moment, so this class uses the first phase of its life cycle. Nothing keeps
 * running, so there is nothing to stop.
 */
public final class ContainerReportTrigger implements SmartLifecycle {
  private final ContainerReport report;

  public ContainerReportTrigger(ContainerReport report) {
    this.report = report;
  }

  @Override
  public boolean isAutoStartup() {
    return report.switchesListeners();
  }

  @Override
  public int getPhase() {
    return Integer.MIN_VALUE;
  }

  @Override
  public void start() {
    report.report();
  }

  @Override
  public void stop() {}

  @Override
  public boolean isRunning() {
    return false;
  }
}
