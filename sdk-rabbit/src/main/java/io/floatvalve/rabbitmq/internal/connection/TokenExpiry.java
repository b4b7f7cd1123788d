package io.floatvalve.rabbitmq.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.ShutdownListener;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.internal.admin.Json;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Base64;
import java.util.OptionalLong;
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

  private volatile Instant end;

  /** If the broker has accepted a token that looks expired, only its own clock counts. */
  TokenExpiry(String acceptedPassword) {
    Instant claimed = of(acceptedPassword);
    end = claimed.isAfter(Instant.now()) ? claimed : Instant.MAX;
  }

  /** Returns when a token expires, or {@link Instant#MAX} for any other password. */
  static Instant of(String password) {
    Matcher token = JWT.matcher(password);
    if (!token.matches()) {
      return Instant.MAX;
    }
    try {
      Json claims = Json.parse(new String(Base64.getUrlDecoder().decode(token.group(1)), UTF_8));
      OptionalLong seconds = claims.at("exp").number();
      return seconds.isPresent() ? Instant.ofEpochSecond(seconds.getAsLong()) : Instant.MAX;
    } catch (IllegalArgumentException | DateTimeException e) { // an ordinary password with two dots
      return Instant.MAX;
    }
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
