package io.floatvalve.internal.util;

import java.security.cert.CertPathBuilderException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.util.Locale;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Explains TLS failures in plain words. JDK versions have different messages: some begin with the
 * name of the TLS alert in parentheses. So this class searches for words in the messages.
 */
public final class TlsFailure {
  private TlsFailure() {}

  /**
   * Returns an explanation and the JDK's message, or null if TLS did not cause the failure.
   *
   * @param failure the exception of the client library, whose causes are searched
   */
  public static @Nullable String explain(@Nullable Throwable failure) {
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof SSLException || t instanceof CertificateException) {
        String message = String.valueOf(t.getMessage());
        String explanation = explanation(t, message.toLowerCase(Locale.ROOT));
        return explanation.isEmpty()
            ? "TLS failed: " + message
            : explanation + " (" + message + ")";
      }
    }
    return null;
  }

  private static String explanation(Throwable failure, String message) {
    for (Throwable t = failure; t != null; t = t.getCause()) {
      if (t instanceof CertificateExpiredException) {
        return "the broker's certificate has expired";
      }
      if (t instanceof CertificateNotYetValidException) {
        return "the broker's certificate is not valid yet";
      }
      if (t instanceof CertPathBuilderException) {
        return "the broker's certificate is not signed by a trusted authority";
      }
    }
    if (message.contains("no name matching") || message.contains("no subject alternative")) {
      return "the broker's certificate is for another host";
    }
    if (message.contains("unsupported or unrecognized ssl message")) {
      return "this port does not use TLS";
    }
    return message.contains("fatal alert") ? explainAlert(message) : "";
  }

  /** Explains an alert that the broker sent. RFC 8446, section 6, defines the names of alerts. */
  private static String explainAlert(String message) {
    if (message.contains("certificate_required")) {
      return "the broker requires a client certificate that it trusts, and none was sent";
    }
    if (message.contains("unknown_ca")
        || message.contains("bad_certificate")
        || message.contains("certificate_expired")
        || message.contains("certificate_revoked")
        || message.contains("certificate_unknown")
        || message.contains("unsupported_certificate")) {
      return "the broker does not trust the client certificate, or requires one and none was sent";
    }
    if (message.contains("protocol_version") || message.contains("handshake_failure")) {
      return "the broker and this JVM support no common TLS version or cipher,"
          + " or the broker requires a client certificate";
    }
    return "the broker ended the TLS handshake";
  }
}
