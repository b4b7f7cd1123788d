package io.floatvalve.testkit;

import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Skips a test if there is no broker. On a build server, the test fails instead. Passes the shared
 * broker to test methods.
 */
final class NeedsPulsarExtension implements ExecutionCondition, ParameterResolver {
  static {
    PulsarNode.onNewProxy = NeedsPulsarExtension::reportFrames;
  }

  private static void reportFrames(FaultProxy proxy) {
    PulsarTap tap = new PulsarTap();
    FailureReport.add("frames at port " + proxy.port(), tap::frames);
    proxy.tap(tap);
  }

  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    boolean ownProcess =
        context
            .getElement()
            .flatMap(element -> AnnotationSupport.findAnnotation(element, NeedsPulsar.class))
            .map(NeedsPulsar::ownProcess)
            .orElse(false);
    return NeedsRabbitExtension.Missing.decide(
        context.getDisplayName(),
        ownProcess ? PulsarNode.whyCannotStart() : PulsarNode.whyMissing(),
        NeedsRabbitExtension.Missing.onBuildServer());
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == PulsarNode.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return DisruptsBroker.Marked.is(context) ? PulsarNode.disruptable() : PulsarNode.shared();
  }

  @Override
  public ExtensionContextScope getTestInstantiationExtensionContextScope(ExtensionContext root) {
    return ExtensionContextScope.TEST_METHOD;
  }
}
