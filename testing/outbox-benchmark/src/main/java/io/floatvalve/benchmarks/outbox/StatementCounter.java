package io.floatvalve.benchmarks.outbox;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Statement;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import javax.sql.DataSource;

/** Counts the statements of a data source. Each entry of a batch counts, and a commit does not. */
final class StatementCounter {
  private static final Set<String> COUNTED =
      Set.of("execute", "executeQuery", "executeUpdate", "executeLargeUpdate", "addBatch");

  private final LongAdder count = new LongAdder();

  DataSource wrap(DataSource dataSource) {
    return (DataSource) wrap(DataSource.class, dataSource);
  }

  private Object wrap(Class<?> type, Object target) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          if (COUNTED.contains(method.getName())) {
            count.increment();
          }
          try {
            Object result = method.invoke(target, arguments);
            Class<?> returned = method.getReturnType();
            boolean counts =
                returned == Connection.class || Statement.class.isAssignableFrom(returned);
            boolean isCommit =
                method.getName().equals("prepareStatement")
                    && arguments[0].equals("select 1; commit");
            return counts && !isCommit ? wrap(returned, result) : result;
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {type}, handler);
  }

  long count() {
    return count.sum();
  }
}
