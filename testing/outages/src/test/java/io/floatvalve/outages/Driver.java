package io.floatvalve.outages;

import io.floatvalve.testkit.DatabaseProduct;

/** A JDBC driver, with timeouts of two seconds. Without them, a frozen server causes no error. */
enum Driver {
  PGJDBC(DatabaseProduct.POSTGRESQL, "postgresql", 2),
  MARIADB(DatabaseProduct.MARIADB, "mariadb", 2_000),
  MYSQL(DatabaseProduct.MARIADB, "mysql", 2_000);

  final DatabaseProduct product;
  private final String scheme;
  private final int timeout;

  Driver(DatabaseProduct product, String scheme, int timeout) {
    this.product = product;
    this.scheme = scheme;
    this.timeout = timeout;
  }

  String url(ShopDatabase database) {
    return "jdbc:%s://127.0.0.1:%d/shop?user=shop&socketTimeout=%d&connectTimeout=%d"
        .formatted(scheme, database.node.port(), timeout, timeout);
  }
}
