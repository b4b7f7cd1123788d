package io.floatvalve.simulation;

import io.floatvalve.simulation.agent.Agent;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.time.World;
import java.lang.reflect.Method;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;

/** Runs each test in a world of its own, and closes the broker at its end. */
final class SimulatedTime implements InvocationInterceptor {
  final SimulatedBroker broker = new SimulatedBroker();

  static void assumeAvailable() {
    Assumptions.assumeTrue(Agent.problem() == null, Agent::problem);
  }

  @Override
  public void interceptTestMethod(
      Invocation<Void> test, ReflectiveInvocationContext<Method> method, ExtensionContext context)
      throws Throwable {
    assumeAvailable();
    World.run(
        Long.getLong("floatvalve.seed", 1),
        0,
        Time.LIMIT,
        () -> {
          test.proceed();
          broker.close();
        });
  }

  @Override
  public void interceptTestTemplateMethod(
      Invocation<Void> test, ReflectiveInvocationContext<Method> method, ExtensionContext context)
      throws Throwable {
    interceptTestMethod(test, method, context);
  }
}
