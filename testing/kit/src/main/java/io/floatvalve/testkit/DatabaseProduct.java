package io.floatvalve.testkit;

import java.io.File;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/**
 * The commands that run a database server from Debian or conda-forge, without its service. A commit
 * waits for the operating system, but not for the disk, so it survives a kill of the server.
 */
public enum DatabaseProduct {
  /** Its administrator is {@code root}, and 50 of its connections are reserved for that user. */
  POSTGRESQL {
    @Override
    List<String> createCommand(Path data) {
      return List.of(postgres("initdb"), "-D", data.toString(), "-Uroot", "-Atrust", "--no-sync");
    }

    @Override
    List<String> startCommand(Path data, int port) {
      return List.of(
          postgres("postgres"),
          "-D" + data,
          "--port=" + port,
          "--listen_addresses=127.0.0.1",
          "--unix_socket_directories=",
          "--fsync=off",
          "--max_connections=100",
          "--superuser_reserved_connections=50");
    }
  },

  /** Its administrator is {@code root}. */
  MARIADB {
    @Override
    List<String> createCommand(Path data) {
      return List.of(
          "/usr/bin/mariadb-install-db",
          "--no-defaults",
          "--datadir=" + data,
          "--auth-root-authentication-method=normal",
          "--skip-test-db");
    }

    @Override
    List<String> startCommand(Path data, int port) {
      return List.of(
          "/usr/sbin/mariadbd",
          "--no-defaults",
          "--datadir=" + data,
          "--port=" + port,
          "--bind-address=127.0.0.1",
          "--socket=" + data.resolve("socket"),
          "--innodb-flush-log-at-trx-commit=2");
    }
  },

  /** Its administrator is {@code root}. {@code testing/bin/install-mysql} installs it. */
  MYSQL {
    private static final String SERVER =
        System.getProperty("user.home") + "/.cache/floatvalve/mysql/bin/mysqld";

    @Override
    List<String> createCommand(Path data) {
      return List.of(SERVER, "--no-defaults", "--initialize-insecure", "--datadir=" + data);
    }

    @Override
    List<String> startCommand(Path data, int port) {
      return List.of(
          SERVER,
          "--no-defaults",
          "--user=" + System.getProperty("user.name"),
          "--datadir=" + data,
          "--port=" + port,
          "--bind-address=127.0.0.1",
          "--socket=" + data.resolve("socket"),
          "--mysqlx=off",
          "--performance-schema=off",
          "--skip-log-bin",
          "--innodb-flush-log-at-trx-commit=2");
    }
  };

  abstract List<String> createCommand(Path data);

  abstract List<String> startCommand(Path data, int port);

  /** Debian has a folder for each major version. */
  private static String postgres(String program) {
    return Stream.ofNullable(new File("/usr/lib/postgresql").listFiles())
        .flatMap(Arrays::stream)
        .filter(version -> new File(version, "bin/postgres").canExecute())
        .map(version -> version + "/bin/" + program)
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalStateException(
                    "PostgreSQL is missing: run testing/bin/install-postgresql"));
  }
}
