package io.floatvalve.cli;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ClassFileImporter;
import io.floatvalve.testkit.PackageLayers;
import java.io.IOException;
import org.junit.jupiter.api.Test;

final class ArchitectureTest {
  @Test
  void eachPackage_usesOnlyThoseBelowIt() throws IOException {
    PackageLayers.check(
        "io.floatvalve.cli",
        "deadletters",
        "latency",
        "report",
        "page",
        "incidents",
        "series",
        "common");
  }

  @Test
  void commands_useOnlyThePublicApi() {
    noClasses()
        .should()
        .dependOnClassesThat(
            resideInAPackage("io.floatvalve..internal..")
                .and(resideOutsideOfPackage("io.floatvalve.cli..")))
        .check(new ClassFileImporter().importPath("target/classes"));
  }
}
