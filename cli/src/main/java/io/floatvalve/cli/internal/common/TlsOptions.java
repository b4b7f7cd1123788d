package io.floatvalve.cli.internal.common;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.ClientBuilder;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A mixin for the PEM files that a connection with TLS can need. */
final class TlsOptions {
  private static final Pattern KEY = Pattern.compile("-BEGIN PRIVATE KEY-+([^-]*)");

  @Option(
      names = "--ca-file",
      paramLabel = "FILE",
      description = "Trusts the certificate authorities in this PEM file, instead of Java's.")
  private @Nullable Path authorities;

  @Option(
      names = "--cert-file",
      paramLabel = "FILE",
      description = "Presents this client certificate (PEM). Without credentials, logs in with it.")
  private @Nullable Path certificate;

  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description = "The private key of the client certificate (PEM, PKCS #8, not encrypted).")
  private @Nullable Path key;

  boolean hasCertificate() {
    return certificate != null;
  }

  /**
   * Returns null if no file is given. Throws an {@link IllegalArgumentException} for a wrong file,
   * with which Pulsar's client would only fail to connect.
   */
  @Nullable SSLContext context(String uri) {
    if ((certificate == null) != (key == null)) {
      throw new IllegalArgumentException("Give both --cert-file and --key-file, or none");
    }
    if (authorities == null && certificate == null) {
      return null;
    }
    if (!uri.matches("(?is)(amqps|pulsar\\+ssl)://.*")) {
      throw new IllegalArgumentException(
          (authorities == null ? "--cert-file" : "--ca-file")
              + " needs a URI with amqps:// or pulsar+ssl://");
    }
    try {
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(authorities == null ? null : trustStore(authorities));
      var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(keyStore(), new char[0]);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
      return context;
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalArgumentException("The certificates cannot be used: " + e.getMessage(), e);
    }
  }

  void configure(ClientBuilder client, boolean logsInWithCertificate) {
    if (authorities != null) {
      client.tlsTrustCertsFilePath(authorities.toString());
    }
    if (certificate != null && key != null) {
      client.tlsCertificateFilePath(certificate.toString()).tlsKeyFilePath(key.toString());
      if (logsInWithCertificate) {
        client.authentication(AuthenticationFactory.TLS(certificate.toString(), key.toString()));
      }
    }
  }

  private static KeyStore trustStore(Path file) throws IOException, GeneralSecurityException {
    KeyStore store = emptyStore();
    for (Certificate each : certificates("--ca-file", file)) {
      store.setCertificateEntry("authority" + store.size(), each);
    }
    return store;
  }

  private KeyStore keyStore() throws IOException, GeneralSecurityException {
    KeyStore store = emptyStore();
    if (certificate != null && key != null) {
      Certificate[] chain = certificates("--cert-file", certificate);
      store.setKeyEntry(
          "client", privateKey(key, chain[0].getPublicKey().getAlgorithm()), new char[0], chain);
    }
    return store;
  }

  private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, new char[0]);
    return store;
  }

  private static Certificate[] certificates(String option, Path file) {
    try {
      var all =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(new ByteArrayInputStream(read(option, file)));
      if (all.isEmpty()) {
        throw new CertificateException("the file is empty");
      }
      return all.toArray(Certificate[]::new);
    } catch (CertificateException e) {
      throw new IllegalArgumentException(
          option + ": " + file + " has no PEM certificate, or has other content too", e);
    }
  }

  private static PrivateKey privateKey(Path file, String algorithm) {
    Matcher pem = KEY.matcher(new String(read("--key-file", file), ISO_8859_1));
    try {
      byte[] encoded = Base64.getMimeDecoder().decode(pem.find() ? pem.group(1) : "");
      return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(encoded));
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "--key-file: %s has no unencrypted %s key in the format PKCS #8. 'openssl pkcs8 -topk8 -nocrypt' converts other formats"
              .formatted(file, algorithm),
          e);
    }
  }

  private static byte[] read(String option, Path file) {
    try {
      return Files.readAllBytes(file);
    } catch (IOException e) {
      throw new IllegalArgumentException(option + ": cannot read " + file, e);
    }
  }
}
