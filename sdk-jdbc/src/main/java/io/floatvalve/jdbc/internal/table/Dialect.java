package io.floatvalve.jdbc.internal.table;

import io.floatvalve.MessagingException;
import io.floatvalve.internal.event.Printable;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Set;

/** The SQL that differs between the databases. */
enum Dialect {
  POSTGRESQL(
      "(extract(epoch from statement_timestamp()) * 1000000)::bigint",
      "select relnamespace::regnamespace::text from pg_class"
          + " where oid = 'floatvalve_outbox'::regclass",
      // DISTINCT would read every row. This jumps from one route to the next in the index.
      "with recursive r (route) as ((select route from floatvalve_outbox order by route limit 1)"
          + " union all select (select o.route from floatvalve_outbox o where o.route > r.route"
          + " order by o.route limit 1) from r where r.route is not null)"
          + " select route from r where route is not null"),

  /** Also MariaDB. Their local time would jump when summer time ends. */
  MYSQL(
      "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))",
      "select concat('`', replace(database(), '`', '``'), '`')",
      "select distinct route from floatvalve_outbox force index (floatvalve_outbox_next)"),

  H2(
      "cast(extract(epoch from current_timestamp) * 1000000 as bigint)",
      "select quote_ident(current_schema)",
      "select distinct route from floatvalve_outbox");

  /** The SQL states of PostgreSQL, of MySQL, and of H2. */
  private static final Set<String> MISSING_TABLE = Set.of("42P01", "42S02", "42S03", "42S04");

  /** The database's time, in microseconds since 1970. */
  final String now;

  /** Selects the quoted name of the schema that has the tables. */
  final String schemaQuery;

  /** Selects each route that has rows. */
  final String routesQuery;

  Dialect(String now, String schemaQuery, String routesQuery) {
    this.now = now;
    this.schemaQuery = schemaQuery;
    this.routesQuery = routesQuery;
  }

  static Dialect of(Connection connection) throws SQLException {
    String product = connection.getMetaData().getDatabaseProductName();
    return switch (product) {
      case "PostgreSQL" -> POSTGRESQL;
      case "MySQL", "MariaDB" -> MYSQL;
      case "H2" -> H2;
      default ->
          throw new MessagingException(
              "The outbox works with PostgreSQL, MySQL, MariaDB and H2, but this database is "
                  + Printable.shortText(product),
              null);
    };
  }

  static boolean isMissingTable(SQLException error) {
    return MISSING_TABLE.contains(String.valueOf(error.getSQLState()));
  }

  /** Returns the path of the script in the jar. */
  String script() {
    return "io/floatvalve/jdbc/schema-" + name().toLowerCase(Locale.ROOT) + ".sql";
  }

  /** The statistics of a table that is mostly empty would mislead InnoDB when it has a backlog. */
  String using(String index) {
    return switch (this) {
      case POSTGRESQL -> "";
      case MYSQL -> " force index (" + index + ")";
      case H2 -> " use index (" + index + ")";
    };
  }

  /** Returns an INSERT that skips the rows whose primary key exists. H2 throws instead. */
  String insertUnlessPresent(String tableAndValues) {
    return switch (this) {
      case POSTGRESQL -> "insert into " + tableAndValues + " on conflict do nothing";
      case MYSQL -> "insert ignore into " + tableAndValues;
      case H2 -> "insert into " + tableAndValues;
    };
  }

  static boolean isDuplicateKey(SQLException error) {
    return "23505".equals(error.getSQLState());
  }
}
