package io.floatvalve.spring;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.annotation.Order;

/** Names the supported versions if the starter misses a class or method in an older Spring Boot. */
@Order(0) // before Spring Boot's own analysis of a missing method
final class OldBootFailureAnalyzer extends AbstractFailureAnalyzer<LinkageError> {
  @Override
  protected @Nullable FailureAnalysis analyze(Throwable root, LinkageError cause) {
    return explain(String.valueOf(SpringBootVersion.getVersion()), root);
  }

  static @Nullable FailureAnalysis explain(String bootVersion, Throwable failure) {
    StringWriter trace = new StringWriter();
    failure.printStackTrace(new PrintWriter(trace));
    return OldBootWarning.describe(bootVersion)
        .filter(any -> trace.toString().contains("io.floatvalve."))
        .map(
            text ->
                new FailureAnalysis(
                    text, "Upgrade Spring Boot, or use Floatvalve without the starter.", failure))
        .orElse(null);
  }
}
