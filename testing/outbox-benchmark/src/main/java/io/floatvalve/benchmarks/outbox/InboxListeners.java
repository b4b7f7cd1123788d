package io.floatvalve.benchmarks.outbox;

import io.floatvalve.Messaging;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.FloatvalveListeners;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.annotation.Transactional;

/** The handlers of an {@link InboxTrial} as listeners of Spring. */
class InboxListeners {
  private final DataSource dataSource;
  private final CountDownLatch left;

  InboxListeners(DataSource dataSource, CountDownLatch left) {
    this.dataSource = dataSource;
    this.left = left;
  }

  /** Starts an application in which neither listener runs yet. */
  static FloatvalveListeners prepare(
      DataSource dataSource, Messaging messaging, String destination, CountDownLatch left) {
    return new SpringService(
            dataSource,
            beans -> {
              beans.registerBean(Messaging.class, () -> messaging);
              beans.registerBean(InboxListeners.class, () -> new InboxListeners(dataSource, left));
            },
            "destination=" + destination,
            "floatvalve.defaults.consumer.subscription=" + Broker.SUBSCRIPTION,
            "floatvalve.defaults.consumer.auto-startup=false")
        .context()
        .getBean(FloatvalveListeners.class);
  }

  @Transactional
  @FloatvalveListener(value = "${destination}", name = "single", inbox = true)
  void single(String text) throws SQLException {
    InboxTrial.book(DataSourceUtils.getConnection(dataSource), 1, left);
  }

  @Transactional
  @FloatvalveListener(value = "${destination}", name = "batches", batchWait = "20ms", inbox = true)
  void batches(List<String> texts) throws SQLException {
    InboxTrial.book(DataSourceUtils.getConnection(dataSource), texts.size(), left);
  }
}
