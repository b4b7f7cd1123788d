package io.floatvalve.rabbitmq.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.ShutdownListener;
import com.rabbitmq.client.ShutdownSignalException;
import java.time.Instant;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Knows whether the OAuth 2 token of a connection has expired. Before 4.3, RabbitMQ keeps such a
 * connection open, and denies each command that needs a permission.
 *
 * <p>The broker cuts its error text at 255 bytes, so the text may not name the token. That is why
 * this class also reads the claim {@code exp}.
 */
final class TokenExpiry implements ShutdownListener {
  private static final Pattern JWT = Pattern.compile("[\\w-]++\\.([\\w-]++)\\.[\\w-]++");
  private static final Pattern CLAIM = Pattern.compile("\"exp\"\\s*:\\s*(\\d{1,11})\\b");

  private volatile Instant end;

  /** If the broker has accepted a token that looks expired, only its own clock counts. */
  TokenExpiry(String acceptedPassword) {
    Instant claimed = of(acceptedPassword);
    end = claimed.isAfter(Instant.now()) ? claimed : Instant.MAX;
  }

  /** Returns when a token expires, or {@link Instant#MAX} for any other password. */
  static Instant of(String password) {
    Matcher token = JWT.matcher(password);
    if (!token.matches() || token.group(1).length() % 4 == 1) { // no Base64 has this length
      return Instant.MAX;
    }
    Matcher claim = CLAIM.matcher(new String(Base64.getUrlDecoder().decode(token.group(1)), UTF_8));
    return claim.find() ? Instant.ofEpochSecond(Long.parseLong(claim.group(1))) : Instant.MAX;
  }

  boolean hasPassed() {
    return !end.isAfter(Instant.now());
  }

  /** Called for each closed channel. The broker's text alone is not enough, because it is cut. */
  @Override
  public void shutdownCompleted(ShutdownSignalException signal) {
    BrokerErrors.CloseReason closing = BrokerErrors.closeReason(signal);
    if (closing != null
        && closing.code() == AMQP.ACCESS_REFUSED
        && closing.text().contains("token has expired")) {
      end = Instant.MIN;
    }
  }
}
