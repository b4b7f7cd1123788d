package io.floatvalve.jdbc.internal.transaction;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the application from ending a transaction that the outbox has begun. An early commit would
 * store the row of the inbox without the rest of the work, and the retry would then be skipped.
 */
public final class GuardedConnection implements InvocationHandler {
  private final Connection target;

  private GuardedConnection(Connection target) {
    this.target = target;
  }

  public static Connection of(Connection target) {
    return (Connection)
        Proxy.newProxyInstance(
            GuardedConnection.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            new GuardedConnection(target));
  }

  /** Returns the connection behind a guarded one, and any other one itself. */
  public static Connection targetOf(Connection connection) {
    return Proxy.isProxyClass(connection.getClass())
            && Proxy.getInvocationHandler(connection) instanceof GuardedConnection guard
        ? guard.target
        : connection;
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // a connection equals only itself
  public @Nullable Object invoke(
      Object proxy, Method method, @Nullable Object @Nullable [] arguments) throws Throwable {
    String name = method.getName();
    Object first = arguments == null ? null : arguments[0];
    if (name.equals("commit")
        || (name.equals("rollback") && first == null)
        || (name.equals("setAutoCommit") && Boolean.TRUE.equals(first))) {
      throw new SQLException(
          "do not call "
              + name
              + " here: the outbox commits when your code returns, and rolls back if it throws",
          "2D000"); // invalid transaction termination
    }
    try {
      return switch (name) {
        case "close" -> null;
        case "equals" -> proxy == first;
        default -> method.invoke(target, arguments);
      };
    } catch (InvocationTargetException e) {
      throw e.getCause() == null ? e : e.getCause();
    }
  }
}
