package io.floatvalve.internal.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

final class DaemonsTest {
  /** Only Java 19 and later would lose it, and with it the classes in a jar of Spring Boot. */
  @Test
  void thread_hasTheContextClassLoaderOfItsCreator()
      throws InterruptedException, ExecutionException {
    ClassLoader loader = new ClassLoader() {};
    var created = new FutureTask<>(() -> Daemons.named("created", () -> {}));
    Thread creator = new Thread(created);
    creator.setContextClassLoader(loader);

    creator.start();

    assertThat(created.get().getContextClassLoader()).isSameAs(loader);
  }
}
