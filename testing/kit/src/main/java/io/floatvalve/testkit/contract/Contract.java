package io.floatvalve.testkit.contract;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Runs contracts on one broker. Each subject is an interface whose default methods are the tests. A
 * test receives a new {@link Fixture} as its last parameter. To add a subject, let one of the
 * subclasses in this package implement it.
 */
@Timeout(300)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
public abstract class Contract {
  private BrokerUnderTest broker;
  private Fixture fixture;

  @RegisterExtension
  final ParameterResolver fixtures =
      new ParameterResolver() {
        @Override
        public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
          return parameter.getParameter().getType() == Fixture.class;
        }

        @Override
        public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
          return fixture;
        }
      };

  Contract() {}

  /** Returns the broker for the tests. Called once. The result is closed at the end. */
  protected abstract BrokerUnderTest broker() throws Exception;

  @BeforeAll
  final void openBroker() throws Exception {
    broker = broker();
  }

  @AfterAll
  final void closeBroker() {
    if (broker != null) {
      broker.close();
    }
  }

  @BeforeEach
  final void openFixture() throws Exception {
    fixture = new Fixture(broker);
  }

  @AfterEach
  final void closeFixture() {
    if (fixture != null) {
      fixture.close();
    }
  }
}
