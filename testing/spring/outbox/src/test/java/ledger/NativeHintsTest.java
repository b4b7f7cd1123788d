package ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.jdbc.OutboxPublisher;
import java.lang.reflect.Proxy;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.aot.generate.GenerationContext;
import org.springframework.aot.hint.ExecutableHint;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.beans.factory.aot.AotServices;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotProcessor;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;

final class NativeHintsTest {
  record Receipt(String text) {}

  static class Publishers {
    @Bean
    @SuppressWarnings("DoNotCallSuggester") // only Spring could call it
    OutboxPublisher<Receipt> receipts() {
      throw new AssertionError("no bean is created ahead of time");
    }
  }

  private final RuntimeHints hints = new RuntimeHints();

  private static <T> Stream<T> ofTheStarter(Class<T> type) {
    return AotServices.factories().load(type).stream()
        .filter(each -> each.getClass().getName().startsWith("io.floatvalve."));
  }

  @Test
  void payloadOfAnOutboxPublisher_hasAHint() {
    var generation =
        (GenerationContext)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {GenerationContext.class},
                (self, method, values) -> hints);
    try (var context = new AnnotationConfigApplicationContext()) {
      context.register(Publishers.class);
      context.refreshForAotProcessing(new RuntimeHints());

      ofTheStarter(BeanFactoryInitializationAotProcessor.class)
          .forEach(
              each -> each.processAheadOfTime(context.getBeanFactory()).applyTo(generation, null));
    }

    assertThat(hints.reflection().getTypeHint(Receipt.class)).isNotNull();
  }

  @ParameterizedTest
  @ValueSource(classes = {DataSourceTransactionManager.class, JpaTransactionManager.class})
  void getterOfATransactionManager_hasAHint(Class<?> manager) throws Exception {
    ofTheStarter(RuntimeHintsRegistrar.class)
        .forEach(each -> each.registerHints(hints, getClass().getClassLoader()));

    assertThat(hints.reflection().getTypeHint(manager).methods().map(ExecutableHint::getName))
        .contains(manager.getDeclaredMethod("getDataSource").getName());
  }
}
