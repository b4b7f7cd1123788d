package io.floatvalve;

import java.sql.SQLException;
import java.sql.SQLTransientConnectionException;
import java.util.Arrays;
import java.util.Set;

/**
 * Recognises an outage in an {@link SQLException}. Only this class needs the module java.sql.
 *
 * <p>The subclass says little: pgjdbc has one for all errors, and MariaDB's driver throws {@link
 * SQLTransientConnectionException} for the {@code SIGNAL} of a trigger. Whole classes of SQL states
 * are too wide, because the content of a message can cause these:
 *
 * <ul>
 *   <li>08000, 08006 and 08S01 for a statement that outlasts the socket timeout. MariaDB's driver
 *       also reports a packet that is too large as 08000, like any lost connection.
 *   <li>08003 for the rollback that follows.
 *   <li>08P01 for a zero byte in the text of a statement.
 *   <li>53100, 53200 and 53400 for a query that needs too much disk space or memory.
 *   <li>57P02 for a statement that crashes the server.
 * </ul>
 */
final class JdbcOutage {
  private static final Set<String> STATES =
      Set.of(
          "08001", // the client cannot connect
          "08004", // the server rejects the connection
          "25006", // read-only, as on a standby
          "53300", // too many connections
          "57P01", // the server shuts down, or an administrator ends the session
          "57P03"); // the server starts, stops or recovers

  /** The codes of MariaDB and MySQL for too many connections. Their state can be HY000 or 42000. */
  private static final Set<Integer> LIMITS = Set.of(1040, 1203, 1226);

  /** The code of MariaDB and MySQL for any option that forbids a statement. */
  private static final int FORBIDDEN_BY_OPTION = 1290;

  private JdbcOutage() {}

  static boolean matches(Throwable thrown) {
    SQLException error = (SQLException) thrown;
    String state = String.valueOf(error.getSQLState());
    return STATES.contains(state)
        || ((state.startsWith("08") || LIMITS.contains(error.getErrorCode()))
            && isFromConnect(error))
        || (error.getErrorCode() == FORBIDDEN_BY_OPTION
            && String.valueOf(error.getMessage()).contains("read-only"))
        || isPoolTimeout(error);
  }

  /** The drivers of MariaDB and MySQL use one state for connecting and for statements. */
  private static boolean isFromConnect(SQLException error) {
    return Arrays.stream(error.getStackTrace())
        .anyMatch(f -> f.getClassName().endsWith("Driver") && f.getMethodName().equals("connect"));
  }

  /** HikariCP copies the state of its last failure, which can be any state, or none. */
  private static boolean isPoolTimeout(SQLException error) {
    return error instanceof SQLTransientConnectionException
        && Arrays.stream(error.getStackTrace())
            .limit(1)
            .anyMatch(f -> f.getClassName().endsWith(".HikariPool"));
  }
}
