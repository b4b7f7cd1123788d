package io.floatvalve.testkit;

import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;

/** Gives each test a {@link FailureReport}. */
public final class FailureReportExtension
    implements TestInstancePreConstructCallback,
        BeforeEachCallback,
        TestExecutionExceptionHandler,
        AfterEachCallback {
  @Override
  public ExtensionContextScope getTestInstantiationExtensionContextScope(ExtensionContext root) {
    return ExtensionContextScope.TEST_METHOD;
  }

  @Override
  public void preConstructTestInstance(TestInstanceFactoryContext type, ExtensionContext test) {
    beforeEach(test); // the fields of a test may already connect
  }

  @Override
  public void beforeEach(ExtensionContext test) {
    FailureReport.begin(test.getUniqueId());
  }

  @Override
  public void handleTestExecutionException(ExtensionContext test, Throwable failure)
      throws Throwable {
    FailureReport.attachTo(failure);
    throw failure;
  }

  @Override
  public void afterEach(ExtensionContext test) {
    FailureReport.end();
  }
}
