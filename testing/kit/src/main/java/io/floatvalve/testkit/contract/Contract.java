package io.floatvalve.testkit.contract;

import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FailureReportExtension;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolutionException;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Runs contracts on one broker. Each subject is an interface whose default methods are the tests. A
 * test receives a new {@link Fixture} as its last parameter, and runs beside the others. To add a
 * subject, let one of the subclasses in this package implement it.
 */
@Tag("contract")
@Timeout(300)
@Execution(ExecutionMode.CONCURRENT)
@ExtendWith(FailureReportExtension.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class Contract {
  private @Nullable BrokerUnderTest shared;

  @RegisterExtension
  final ParameterResolver fixtures =
      new ParameterResolver() {
        @Override
        public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
          return parameter.getParameter().getType() == Fixture.class;
        }

        @Override
        public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
          try {
            return openFixture(context);
          } catch (Exception e) {
            throw new ParameterResolutionException("the fixture cannot be opened", e);
          }
        }
      };

  Contract() {}

  /** Returns the broker for the tests. Called once. The result is closed at the end. */
  protected abstract BrokerUnderTest broker() throws Exception;

  /** Returns the broker for one test that is marked with {@link DisruptsBroker}. */
  protected BrokerUnderTest disruptableBroker() throws Exception {
    throw new UnsupportedOperationException("these contracts have no broker that they may stop");
  }

  private Fixture openFixture(ExtensionContext test) throws Exception {
    // JUnit closes the values of this store after the test, the last one first.
    ExtensionContext.Store toClose = test.getStore(ExtensionContext.Namespace.GLOBAL);
    BrokerUnderTest broker;
    if (DisruptsBroker.Marked.is(test)) {
      broker = disruptableBroker();
      toClose.put(broker, broker);
    } else {
      broker = sharedBroker();
    }
    Fixture fixture = new Fixture(broker);
    toClose.put(fixture, (AutoCloseable) fixture::close);
    return fixture;
  }

  private synchronized BrokerUnderTest sharedBroker() throws Exception {
    if (shared == null) {
      shared = broker();
    }
    return shared;
  }

  @AfterAll
  final synchronized void closeBroker() {
    if (shared != null) {
      shared.close();
    }
  }
}
