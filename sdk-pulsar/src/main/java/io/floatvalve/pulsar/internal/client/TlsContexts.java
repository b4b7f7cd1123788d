package io.floatvalve.pulsar.internal.client;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.pulsar.client.api.Authentication;
import org.apache.pulsar.client.api.AuthenticationDataProvider;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.apache.pulsar.client.api.PulsarClientException;
import org.jspecify.annotations.Nullable;

/** Creates TLS contexts of the JDK from the settings of Pulsar's client. */
public final class TlsContexts {
  private final ClientSettings settings;

  public TlsContexts(ClientSettings settings) {
    this.settings = settings;
  }

  /**
   * Creates a context that trusts what Pulsar's client trusts. It has the client certificate too,
   * if its key is known.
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
   * an authentication plugin does not show its key.
   */
  @Nullable SSLContext fromPemFiles() throws GeneralSecurityException, IOException {
    Certificate[] chain = null;
    PrivateKey key = null;
    Path certificate = settings.certificate();
    Path privateKey = settings.privateKey();
    Authentication authentication = settings.authentication();
    if (certificate != null && privateKey != null) {
      chain = certificates(certificate);
      key = key(certificate, privateKey);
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

  /** Lets Pulsar's client read the key, so that both accept the same formats. */
  @SuppressWarnings("deprecation") // the replacement needs a host name, which has no effect here
  private static PrivateKey key(Path certificate, Path key) throws IOException {
    try (Authentication files = AuthenticationFactory.TLS(certificate.toString(), key.toString())) {
      return files.getAuthData().getTlsPrivateKey();
    }
  }
}
