package io.floatvalve.rabbitmq;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.Dependency;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import io.floatvalve.testkit.PackageLayers;
import io.floatvalve.testkit.architecture.ClassCycles;
import java.io.IOException;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ArchitectureTest {
  private static final String CLIENT_INTERNALS = "com.rabbitmq.client.impl";
  private static final JavaClasses MAIN =
      new ClassFileImporter()
          .withImportOption(new ImportOption.DoNotIncludeTests())
          .importPackages("io.floatvalve.rabbitmq");

  private static final Set<String> FACTORY_PARAMETERS =
      Set.of(
          "ConnectionParams", // the only way to read the credentials provider of a given factory
          "CredentialsProvider",
          "CredentialsRefreshService",
          "NioParams",
          "RecoveredQueueNameSupplier",
          "RetryHandler",
          "TopologyRecoveryFilter");

  /** With Java's serialisation, a payload from an attacker could run any code. */
  @Test
  void javaSerialisation_isNotUsed() {
    noClasses()
        .should()
        .dependOnClassesThat()
        .haveNameMatching(
            "java\\.io\\.Object(Input|Output)Stream|java\\.beans\\.XML.*|java\\.rmi\\..*"
                + "|javax\\.management\\..*|javax\\.naming\\..*")
        .allowEmptyShould(false)
        .check(MAIN);
  }

  @Test
  void eachPackage_isSmallAndUsesOnlyThoseBelowIt() throws IOException {
    PackageLayers.check(
        "io.floatvalve.rabbitmq",
        "request",
        "consume",
        "retry",
        "subscription",
        "prefetch",
        "delivery",
        "deadletter",
        "publish",
        "topology",
        "management",
        "message",
        "connection",
        "address");
  }

  /** The other classes ask what a kind does, so that all differences stand in one place. */
  @Test
  void switchedListener_isNamedOnlyByTheBuilder() {
    noClasses()
        .that()
        .haveNameNotMatching(".*\\.(ConsumerKind|QueueConsumerBuilder|RabbitConsumerSettings)")
        .should()
        .accessFieldWhere(
            describe(
                "is a kind", field -> field.getTargetOwner().getName().endsWith(".ConsumerKind")))
        .allowEmptyShould(false)
        .check(MAIN);
  }

  @Test
  void topologyPackage_hasNoCycleOfMoreThanFourClasses() {
    ClassCycles.check(MAIN, "io.floatvalve.rabbitmq.internal.topology");
  }

  @Test
  void onlyClassesOfTheApi_arePublic() {
    ArchRule rule =
        classes()
            .that()
            .areTopLevelClasses()
            .and()
            .resideInAPackage("io.floatvalve.rabbitmq")
            .and(describe("are public", c -> c.getModifiers().contains(JavaModifier.PUBLIC)))
            .should()
            .haveNameMatching(
                ".*\\.(RabbitMessaging|RabbitConsumerBuilder|RabbitQueue|RabbitExchange"
                    + "|Requester|RequestException|ReplyHandler)");

    rule.allowEmptyShould(false).check(MAIN);
  }

  @Test
  void internalClassesOfRabbitMqsClient_areNotUsed() {
    ArchRule rule =
        noClasses()
            .should()
            .dependOnClassesThat(
                describe(
                    "are internal, apart from types in the methods of ConnectionFactory",
                    c ->
                        c.getPackageName().startsWith(CLIENT_INTERNALS)
                            && !FACTORY_PARAMETERS.contains(c.getSimpleName())));

    rule.allowEmptyShould(false).check(MAIN);
  }

  /** Otherwise, the rule above names a package or an exception that matches no class. */
  @Test
  void eachAllowedInternalClass_isUsed() {
    assertThat(
            MAIN.stream()
                .flatMap(each -> each.getDirectDependenciesFromSelf().stream())
                .map(Dependency::getTargetClass)
                .filter(each -> each.getPackageName().startsWith(CLIENT_INTERNALS))
                .map(JavaClass::getSimpleName))
        .containsAll(FACTORY_PARAMETERS);
  }
}
