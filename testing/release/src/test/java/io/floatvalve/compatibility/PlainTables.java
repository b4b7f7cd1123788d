package io.floatvalve.compatibility;

import static java.time.temporal.ChronoUnit.MICROS;
import static java.util.stream.Collectors.joining;

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import javax.sql.DataSource;
import org.h2.jdbcx.JdbcDataSource;
import tools.jackson.databind.json.JsonMapper;

/** A database in memory, whose rows are saved and restored with plain JDBC. */
final class PlainTables implements AutoCloseable {
  private static final Set<String> TIMES = Set.of("created", "retry_at", "expires");

  /** A number in a row is a {@code long}, a text is itself, and bytes are {@code {"hex":"ff"}}. */
  record Saved(Instant time, List<Row> rows) {}

  record Row(String table, Map<String, Object> columns) {}

  private final JdbcDataSource dataSource = new JdbcDataSource();
  private final Connection connection; // keeps the database alive

  PlainTables() throws SQLException {
    dataSource.setURL("jdbc:h2:mem:" + UUID.randomUUID());
    connection = dataSource.getConnection();
  }

  DataSource dataSource() {
    return dataSource;
  }

  /** The name of the table is given without {@code floatvalve_}. */
  int count(String tableAndCondition) throws SQLException {
    try (Statement statement = connection.createStatement();
        ResultSet result =
            statement.executeQuery("select count(*) from floatvalve_" + tableAndCondition)) {
      result.next();
      return result.getInt(1);
    }
  }

  /** Writes one line for each row, without the columns that the database generates. */
  void save(Path file) throws Exception {
    List<Row> rows = new ArrayList<>();
    rows.addAll(read("floatvalve_outbox", "* except (id, held_lane)", "id"));
    rows.addAll(read("floatvalve_inbox", "*", "id"));
    rows.addAll(read("floatvalve_lease", "*", "route"));
    String lines =
        rows.stream().map(JsonMapper.shared()::writeValueAsString).collect(joining(",\n  "));
    Files.writeString(
        file, "{\n\"time\": \"%s\",\n\"rows\": [\n  %s\n]\n}\n".formatted(Instant.now(), lines));
  }

  private List<Row> read(String table, String columns, String order) throws SQLException {
    List<Row> rows = new ArrayList<>();
    try (Statement statement = connection.createStatement();
        ResultSet result =
            statement.executeQuery("select " + columns + " from " + table + " order by " + order)) {
      while (result.next()) {
        Map<String, Object> values = new LinkedHashMap<>();
        for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) {
          Object value = result.getObject(i);
          if (value != null) {
            values.put(
                result.getMetaData().getColumnName(i).toLowerCase(Locale.ROOT),
                value instanceof Number || value instanceof String
                    ? value
                    : Map.of("hex", HexFormat.of().formatHex(result.getBytes(i))));
          }
        }
        rows.add(new Row(table, values));
      }
    }
    return rows;
  }

  /** Creates the tables, and inserts the rows as if they had been saved just now. */
  void restore(Path script, Path file) throws Exception {
    try (Statement statement = connection.createStatement()) {
      statement.execute(Files.readString(script));
    }
    Saved saved = JsonMapper.shared().readValue(file, Saved.class);
    long shift = MICROS.between(saved.time(), Instant.now());
    for (Row row : saved.rows()) {
      insert(row, shift);
    }
  }

  private void insert(Row row, long shift) throws SQLException {
    List<String> names = List.copyOf(row.columns().keySet());
    String sql =
        "insert into %s (%s) values (?%s)"
            .formatted(row.table(), String.join(", ", names), ", ?".repeat(names.size() - 1));
    try (PreparedStatement insert = connection.prepareStatement(sql)) {
      for (int i = 0; i < names.size(); i++) {
        Object value = row.columns().get(names.get(i));
        if (value instanceof Map<?, ?> bytes) {
          value = HexFormat.of().parseHex((String) bytes.get("hex"));
        } else if (TIMES.contains(names.get(i)) && ((Number) value).longValue() > 0) {
          value = ((Number) value).longValue() + shift;
        }
        insert.setObject(i + 1, value);
      }
      insert.executeUpdate();
    }
  }

  @Override
  public void close() throws SQLException {
    connection.close();
  }
}
