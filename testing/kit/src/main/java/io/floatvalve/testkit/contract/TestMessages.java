package io.floatvalve.testkit.contract;

import io.floatvalve.Message;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Messages for tests. The payload is a text that consists of the message key and a number, such as
 * {@code a-17}.
 */
final class TestMessages {
  private TestMessages() {}

  /** Returns the key in the text of a message: {@code a} for {@code a-17}. */
  static String key(String text) {
    return text.substring(0, text.lastIndexOf('-'));
  }

  /** Returns the number in the text of a message: 17 for {@code a-17}. */
  static int number(String text) {
    return Integer.parseInt(text.substring(text.lastIndexOf('-') + 1));
  }

  static Message message(String key, int number) {
    return Message.builder((key + "-" + number).getBytes(StandardCharsets.UTF_8)).key(key).build();
  }

  /** Returns messages with the same key, numbered from 0. */
  static List<Message> messages(String key, int count) {
    List<Message> messages = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      messages.add(message(key, i));
    }
    return messages;
  }

  /** Returns messages with the keys {@code k0}, {@code k1}, ..., {@code k0}, {@code k1}, ... */
  static List<Message> alternatingKeys(int keys, int messagesPerKey) {
    List<Message> messages = new ArrayList<>();
    for (int i = 0; i < messagesPerKey; i++) {
      for (int k = 0; k < keys; k++) {
        messages.add(message("k" + k, i));
      }
    }
    return messages;
  }

  /** Returns the texts of {@link #messages}. */
  static List<String> texts(String key, int count) {
    return messages(key, count).stream().map(TestMessages::text).toList();
  }

  static String text(Message message) {
    return new String(message.payload(), StandardCharsets.UTF_8);
  }

  static Set<String> texts(Collection<Message> messages) {
    return messages.stream().map(TestMessages::text).collect(Collectors.toCollection(HashSet::new));
  }
}
