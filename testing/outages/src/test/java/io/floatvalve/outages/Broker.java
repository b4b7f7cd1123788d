package io.floatvalve.outages;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.PulsarClient;

/** The shared brokers of the tests. */
enum Broker {
  RABBITMQ {
    @Override
    Messaging connect() {
      return RabbitMessaging.create(RabbitNode.shared().uri());
    }

    @Override
    boolean hasMessages(String queue) throws Exception {
      ConnectionFactory factory = new ConnectionFactory();
      factory.setUri(RabbitNode.shared().uri());
      try (var connection = factory.newConnection()) {
        return connection.createChannel().basicGet(queue, false) != null;
      }
    }
  },

  PULSAR {
    @Override
    Messaging connect() {
      return PulsarMessaging.create(PulsarNode.shared().serviceUrl());
    }

    @Override
    boolean hasMessages(String topic) throws Exception {
      try (var client =
              PulsarClient.builder().serviceUrl(PulsarNode.shared().serviceUrl()).build();
          var reader =
              client.newReader().topic(topic).startMessageId(MessageId.earliest).create()) {
        return reader.hasMessageAvailable();
      }
    }
  };

  abstract Messaging connect();

  /** Asks with the broker's own client. */
  abstract boolean hasMessages(String name) throws Exception;
}
