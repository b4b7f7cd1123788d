package io.floatvalve.pulsar.internal.client;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationDataProvider;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;

/** Creates TLS contexts of the JDK from the settings of Pulsar's client. */
public final class TlsContexts {
  private static final String PEM_DASHES = "-----";
  private static final List<String> KEY_TYPES = List.of("RSA", "EC", "Ed25519");

  private final ClientSettings settings;

  public TlsContexts(ClientSettings settings) {
    this.settings = settings;
  }

  /**
   * Creates a context that trusts what Pulsar's client trusts. It has the client certificate too,
   * if the key has a known format.
   */
  public SSLContext forAdminApi() throws GeneralSecurityException, IOException {
    if (settings.value("useKeyStoreTls", false)) {
      return context(
          store("tlsKeyStore"), settings.value("tlsKeyStorePassword", ""), store("tlsTrustStore"));
    }
    if (settings.trustedCertificates() == null
        && settings.certificate() == null
        && settings.authentication() == null) {
      return SSLContext.getDefault();
    }
    SSLContext complete = fromPemFiles();
    return complete == null ? context(null, "", trustedCertificates()) : complete;
  }

  /**
   * Creates a TLS context from the certificates and keys that Pulsar's client uses. Returns null if
   * the private key has an unknown format.
   */
  @Nullable SSLContext fromPemFiles() throws GeneralSecurityException, IOException {
    Certificate[] chain = null;
    PrivateKey key = null;
    Path certificate = settings.certificate();
    Path privateKey = settings.privateKey();
    Authentication authentication = settings.authentication();
    if (certificate != null && privateKey != null) {
      chain = certificates(certificate);
      key = key(privateKey);
      if (key == null) {
        return null;
      }
    } else if (authentication != null && authentication.getAuthMethodName().equals("tls")) {
      AuthenticationDataProvider data = authenticationData(authentication);
      if (data == null) {
        return null;
      }
      if (data.hasDataForTls()) {
        chain = data.getTlsCertificates();
        key = data.getTlsPrivateKey();
        if (chain == null || key == null) {
          return null; // the plugin uses a key store, which this class does not read
        }
      }
    }
    KeyStore keys = null;
    if (key != null && chain != null) {
      keys = newKeyStore();
      keys.setKeyEntry("shown", key, new char[0], chain);
    }
    return context(keys, "", trustedCertificates());
  }

  private @Nullable KeyStore trustedCertificates() throws GeneralSecurityException, IOException {
    Path file = settings.trustedCertificates();
    if (file == null) {
      return null;
    }
    KeyStore store = newKeyStore();
    for (Certificate each : certificates(file)) {
      store.setCertificateEntry("trusted" + store.size(), each);
    }
    return store;
  }

  /** Loads the store whose settings begin with this prefix. Returns null if it has no path. */
  private @Nullable KeyStore store(String prefix) throws GeneralSecurityException, IOException {
    String path = settings.value(prefix + "Path", "");
    if (path.isEmpty()) {
      return null;
    }
    String password = settings.value(prefix + "Password", "");
    KeyStore store = KeyStore.getInstance(settings.value(prefix + "Type", "JKS"));
    try (InputStream in = Files.newInputStream(Path.of(path))) {
      store.load(in, password.isEmpty() ? null : password.toCharArray());
    }
    return store;
  }

  private static SSLContext context(
      @Nullable KeyStore keys, String password, @Nullable KeyStore authorities)
      throws GeneralSecurityException {

    KeyManagerFactory clientKeys =
        KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    clientKeys.init(keys, password.toCharArray());
    TrustManagerFactory trusted =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trusted.init(authorities);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(clientKeys.getKeyManagers(), trusted.getTrustManagers(), null);
    return context;
  }

  @SuppressWarnings("deprecation") // the replacement needs a host name, which has no effect here
  private static @Nullable AuthenticationDataProvider authenticationData(
      Authentication authentication) {
    try {
      return authentication.getAuthData();
    } catch (PulsarClientException | RuntimeException e) {
      return null; // Pulsar's client reports this failure itself
    }
  }

  private static KeyStore newKeyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, new char[0]);
    return store;
  }

  private static Certificate[] certificates(Path file) throws CertificateException, IOException {
    try (InputStream in = Files.newInputStream(file)) {
      return CertificateFactory.getInstance("X.509")
          .generateCertificates(in)
          .toArray(Certificate[]::new);
    }
  }

  private static @Nullable PrivateKey key(Path file) throws IOException, GeneralSecurityException {
    String text = Files.readString(file);
    int begin = text.indexOf("BEGIN PRIVATE KEY" + PEM_DASHES);
    int end = text.indexOf(PEM_DASHES + "END PRIVATE KEY");
    if (begin < 0 || end < begin) {
      return null;
    }
    String body = text.substring(text.indexOf(PEM_DASHES, begin) + PEM_DASHES.length(), end);
    byte[] encoded = Base64.getMimeDecoder().decode(body.getBytes(StandardCharsets.US_ASCII));
    for (String type : KEY_TYPES) {
      try {
        return KeyFactory.getInstance(type).generatePrivate(new PKCS8EncodedKeySpec(encoded));
      } catch (InvalidKeySpecException e) {
        // The key has another type.
      }
    }
    return null;
  }
}
