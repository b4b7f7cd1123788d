package io.floatvalve.internal.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import java.nio.charset.Charset;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds the charset of a payload. */
final class Charsets {
  private static final Pattern PARAMETER =
      Pattern.compile(";\\s*charset\\s*=\\s*[\"']?([^\"';\\s]+)", Pattern.CASE_INSENSITIVE);

  private Charsets() {}

  /** Returns the charset that the message names, or UTF-8 if it names none that Java knows. */
  static Charset declaredBy(Message message) {
    String type = message.contentType();
    if (type != null && type.indexOf(';') >= 0) {
      Matcher parameter = PARAMETER.matcher(type);
      if (parameter.find()) {
        return named(parameter.group(1));
      }
    }
    // Spring AMQP writes the charset as the content encoding: "UTF-8", "gzip:UTF-8", "gzip, UTF-8".
    String encoding = message.contentEncoding();
    if (encoding == null) {
      return UTF_8;
    }
    int separator = Math.max(encoding.indexOf(':'), encoding.indexOf(','));
    if (separator >= 0 && !encoding.regionMatches(true, 0, "gzip", 0, 4)) {
      return UTF_8;
    }
    String name = encoding.substring(separator + 1).strip();
    return name.isEmpty() || name.equalsIgnoreCase("gzip") ? UTF_8 : named(name);
  }

  private static Charset named(String name) {
    return name.equalsIgnoreCase("UTF-8") ? UTF_8 : Installed.BY_NAME.getOrDefault(name, UTF_8);
  }

  /** {@link Charset#forName} would search the class path for each message with an unknown name. */
  private static final class Installed {
    static final Map<String, Charset> BY_NAME = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

    static {
      for (Charset each : Charset.availableCharsets().values()) {
        BY_NAME.put(each.name(), each);
        each.aliases().forEach(alias -> BY_NAME.put(alias, each));
      }
    }
  }
}
