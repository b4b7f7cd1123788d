package io.floatvalve;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.methods;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethod;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.domain.JavaPackage;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import io.floatvalve.testkit.architecture.ClassCycles;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.junit.jupiter.api.Test;

/** Checks the structure of the code, such as the dependencies between packages. */
final class ArchitectureTest {
  private static final JavaClasses FLOATVALVE_CLASSES =
      new ClassFileImporter()
          .withImportOption(new ImportOption.DoNotIncludeTests())
          .withImportOption(location -> !location.contains("/simulation/delays/"))
          .importPackages("io.floatvalve");

  /**
   * Classes whose results depend only on their arguments. They must not read a clock or use
   * threads.
   */
  private static final Set<String> ALGORITHMS =
      Set.of(
          "AdmissionRule",
          "FailFastRule",
          "PublisherState",
          "PeakSecond",
          "BrokerLimitDetector",
          "DeliveryBurstDetector");

  /** Packages whose classes must not read a clock or use threads. */
  private static final Set<String> ALGORITHM_PACKAGES =
      Set.of(
          "io.floatvalve.internal.health",
          "io.floatvalve.internal.health.rules",
          "io.floatvalve.internal.flow");

  /** The packages below {@code internal.consume}, from the top. */
  private static final List<String> CONSUME_PACKAGES =
      List.of(
          "container",
          "diagnosis",
          "lifecycle",
          "handle",
          "receive",
          "settle",
          "statistics",
          "limits",
          "state",
          "failure");

  /** The packages below {@code internal.publish}, from the top. */
  private static final List<String> PUBLISH_PACKAGES =
      List.of("diagnosis", "send", "confirm", "admit", "state", "threads", "message");

  private static final int MAX_FILES = 25;

  private static final Set<String> VAGUE_WORDS =
      Set.of("Default", "Helper", "Impl", "Manager", "Util", "Utils");

  /** The sender of a serialised Java object could run code in the process that deserialises it. */
  @Test
  void javaSerialisation_isNotUsed() {
    check(
        noClasses()
            .should()
            .dependOnClassesThat()
            .haveNameMatching(
                "java\\.io\\.Object(Input|Output)Stream|java\\.beans\\.XML.*|java\\.rmi\\..*"
                    + "|javax\\.management\\..*|javax\\.naming\\..*"));
  }

  @Test
  void adminPackage_usesOnlyUtil() {
    check(subpackageUsesOnly("admin", "javax.net.ssl", "io.floatvalve.internal.util"));
  }

  @Test
  void flowPackage_usesOnlyTheJdk() {
    check(subpackageUsesOnly("flow"));
  }

  @Test
  void eventPackage_usesOnlyTheJdkAndSlf4j() {
    check(subpackageUsesOnly("event", "org.slf4j.event"));
  }

  @Test
  void latencyPackage_usesOnlyTheJdkAndHdrHistogram() {
    check(subpackageUsesOnly("latency", "org.HdrHistogram"));
  }

  @Test
  void memoryPackage_usesOnlyUtil() {
    check(subpackageUsesOnly("memory", "io.floatvalve.internal.util"));
  }

  @Test
  void ratePackage_usesOnlyTheJdkAndResilience4j() {
    check(subpackageUsesOnly("rate", "io.github.resilience4j..", "io.floatvalve.internal.util"));
  }

  @Test
  void spiPackage_usesOnlyTheJdk() {
    check(subpackageUsesOnly("spi"));
  }

  @Test
  void utilPackage_usesOnlyTheJdk() {
    check(subpackageUsesOnly("util", "javax.net.ssl"));
  }

  @Test
  void module_usesOnlyTheListedLibraries() {
    check(
        classes()
            .that()
            .resideOutsideOfPackages("io.floatvalve.micrometer", "io.floatvalve.opentelemetry")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                "java..",
                "javax.net.ssl",
                "org.jspecify..",
                "io.floatvalve..",
                "org.HdrHistogram..",
                "io.github.resilience4j..",
                "org.slf4j.."));
  }

  @Test
  void micrometerAndOpenTelemetry_areUsedOnlyByTheirPackages() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackages("io.floatvalve.micrometer", "io.floatvalve.opentelemetry")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.micrometer..", "io.opentelemetry.."));
  }

  @Test
  void publishPackage_doesNotUseTheConsumePackage() {
    check(
        noClasses()
            .that()
            .resideInAPackage("io.floatvalve.internal.publish..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.floatvalve.internal.consume.."));
  }

  @Test
  void consumePackage_doesNotUseThePublishPackage() {
    check(
        noClasses()
            .that()
            .resideInAPackage("io.floatvalve.internal.consume..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.floatvalve.internal.publish.."));
  }

  @Test
  void consumePackages_useOnlyThoseBelowThem() {
    checkLayers("io.floatvalve.internal.consume", CONSUME_PACKAGES);
  }

  @Test
  void publishPackages_useOnlyThoseBelowThem() {
    checkLayers("io.floatvalve.internal.publish", PUBLISH_PACKAGES);
  }

  private static void checkLayers(String root, List<String> below) {
    List<String> packages = new ArrayList<>(List.of(root));
    below.forEach(each -> packages.add(root + "." + each));

    assertThat(FLOATVALVE_CLASSES.stream().map(JavaClass::getPackageName).distinct())
        .filteredOn(name -> name.startsWith(packages.get(0)))
        .containsExactlyInAnyOrderElementsOf(packages);
    for (int i = 1; i < packages.size(); i++) {
      check(
          noClasses()
              .that()
              .resideInAPackage(packages.get(i))
              .should()
              .dependOnClassesThat()
              .resideInAnyPackage(packages.subList(0, i).toArray(String[]::new)));
    }
  }

  /** The other parts get a policy, or a setting whose name says what it does. */
  @Test
  void springsContainer_isKnownOnlyWhereAConsumerIsPutTogether() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackages(
                "io.floatvalve.internal.consume", "io.floatvalve.internal.consume.container")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.floatvalve.internal.consume.container"));
  }

  @Test
  void consumePackages_haveNoCycleOfMoreThanFourClasses() {
    ClassCycles.check(FLOATVALVE_CLASSES, "io.floatvalve.internal.consume");
  }

  @Test
  void publishPackage_hasNoCycleOfMoreThanFourClasses() {
    ClassCycles.check(FLOATVALVE_CLASSES, "io.floatvalve.internal.publish");
  }

  @Test
  void healthPackage_hasNoCycleOfMoreThanFourClasses() {
    ClassCycles.check(FLOATVALVE_CLASSES, "io.floatvalve.internal.health");
  }

  @Test
  void internalPackages_areSmall() {
    assertThat(
            FLOATVALVE_CLASSES.stream()
                .filter(c -> c.isTopLevelClass() && c.getPackageName().contains(".internal"))
                .collect(Collectors.groupingBy(JavaClass::getPackageName, Collectors.counting())))
        .isNotEmpty()
        .allSatisfy((name, files) -> assertThat(files).as(name).isLessThanOrEqualTo(MAX_FILES));
  }

  @Test
  void rootPackage_isNotUsedByOtherPackages() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage("io.floatvalve.internal")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.floatvalve.internal"));
  }

  @Test
  void packages_haveNoCyclicDependencies() {
    slices()
        .matching("io.floatvalve.internal.(*)..")
        .should()
        .beFreeOfCycles()
        .check(FLOATVALVE_CLASSES);
  }

  /** The rules for algorithms would silently skip a class or package that was renamed. */
  @Test
  void listedAlgorithms_exist() {
    assertThat(FLOATVALVE_CLASSES.stream().map(JavaClass::getSimpleName)).containsAll(ALGORITHMS);
    assertThat(FLOATVALVE_CLASSES.stream().map(JavaClass::getPackageName))
        .containsAll(ALGORITHM_PACKAGES);
  }

  @Test
  void algorithms_doNotReadTheClock() {
    check(noClasses().that(isAlgorithm()).should().accessTargetWhere(isClock()));
  }

  @Test
  void algorithms_useNoThreadsOrTimers() {
    check(
        noClasses()
            .that(isAlgorithm())
            .should()
            .dependOnClassesThat()
            .resideInAPackage("java.util.concurrent..")
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(
                Thread.class,
                java.time.Clock.class,
                java.time.InstantSource.class,
                java.util.Timer.class));
  }

  @Test
  void algorithms_useNoLocks() {
    check(
        methods()
            .that()
            .areDeclaredInClassesThat(isAlgorithm())
            .should()
            .notHaveModifier(JavaModifier.SYNCHRONIZED));
  }

  @Test
  void classNames_containNoVagueWords() {
    check(classes().should(notContainAVagueWord()));
  }

  @Test
  void classes_areFinalAbstractOrSealed() {
    check(
        classes()
            .that(
                describe(
                    "are classes of Floatvalve", c -> !c.isInterface() && !c.isAnonymousClass()))
            .should(beFinalOrAbstractOrSealed()));
  }

  @Test
  void implementations_areNotPublic() {
    check(
        classes()
            .that(
                describe(
                    "implement an interface that any class may implement",
                    c -> implementsUnsealedInterface(c)))
            .and()
            .resideOutsideOfPackage("io.floatvalve.internal..")
            .and()
            .resideOutsideOfPackage("io.floatvalve.opentelemetry")
            .and()
            .doNotHaveFullyQualifiedName("io.floatvalve.micrometer.ObservationInterceptor")
            .should()
            .notBePublic());
  }

  @Test
  void publicMethods_useOnlyPublicTypes() {
    check(
        methods()
            .that()
            .arePublic()
            .and()
            .areDeclaredInClassesThat(
                describe("are public, like their outer classes", c -> visible(c)))
            .should(useOnlyPublicTypes()));
  }

  @Test
  void publicFields_areConstants() {
    check(fields().that().arePublic().should().beStatic().andShould().beFinal());
  }

  @Test
  void packages_haveTheAnnotationNullMarked() {
    Stream<JavaPackage> populated =
        FLOATVALVE_CLASSES.stream()
            .map(JavaClass::getPackage)
            .distinct()
            .filter(p -> !p.getClasses().isEmpty());

    assertThat(populated.filter(p -> !p.isAnnotatedWith(NullMarked.class)))
        .as("packages without @NullMarked")
        .isEmpty();
  }

  private static void check(ArchRule rule) {
    rule.allowEmptyShould(false).check(FLOATVALVE_CLASSES);
  }

  private static ArchRule subpackageUsesOnly(String subpackage, String... others) {
    String own = "io.floatvalve.internal." + subpackage + "..";
    String[] allowed =
        Stream.concat(
                Stream.of(
                    "java..",
                    "org.jspecify..",
                    "io.floatvalve",
                    "io.floatvalve.internal.base",
                    own),
                Stream.of(others))
            .toArray(String[]::new);
    return classes()
        .that()
        .resideInAPackage(own)
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(allowed);
  }

  private static DescribedPredicate<JavaClass> isAlgorithm() {
    return describe(
        "are algorithms",
        c ->
            ALGORITHMS.contains(outermost(c).getSimpleName())
                || ALGORITHM_PACKAGES.contains(c.getPackageName()));
  }

  /** Matches calls of methods that read the current time, and references to such methods. */
  private static DescribedPredicate<JavaAccess<?>> isClock() {
    return describe(
        "reads a clock",
        access -> {
          String owner = access.getTargetOwner().getName();
          String name = access.getTarget().getName();
          return (owner.equals("java.lang.System")
                  && Set.of("nanoTime", "currentTimeMillis").contains(name))
              || (owner.startsWith("java.time.") && name.equals("now"))
              || (owner.equals("java.util.Date") && name.equals("<init>"));
        });
  }

  private static ArchCondition<JavaClass> notContainAVagueWord() {
    return new ArchCondition<>("be named without " + VAGUE_WORDS) {
      @Override
      public void check(JavaClass c, ConditionEvents events) {
        for (String word : c.getSimpleName().split("(?=[A-Z])", -1)) {
          if (VAGUE_WORDS.contains(word)) {
            events.add(SimpleConditionEvent.violated(c, c.getName() + " contains " + word));
          }
        }
      }
    };
  }

  private static ArchCondition<JavaClass> beFinalOrAbstractOrSealed() {
    return new ArchCondition<>("be final, abstract or sealed") {
      @Override
      public void check(JavaClass c, ConditionEvents events) {
        boolean closed =
            c.getModifiers().contains(JavaModifier.FINAL)
                || c.getModifiers().contains(JavaModifier.ABSTRACT)
                || c.isEnum()
                || c.isEquivalentTo(MessagingException.class)
                || c.reflect().isSealed();
        if (!closed) {
          events.add(SimpleConditionEvent.violated(c, c.getName() + " can be extended by anyone"));
        }
      }
    };
  }

  private static ArchCondition<JavaMethod> useOnlyPublicTypes() {
    return new ArchCondition<>("use only public types") {
      @Override
      public void check(JavaMethod method, ConditionEvents events) {
        if (method.getModifiers().contains(JavaModifier.SYNTHETIC)) {
          return;
        }
        List<JavaClass> hidden =
            method.getAllInvolvedRawTypes().stream()
                .map(JavaClass::getBaseComponentType)
                .filter(c -> c.getPackageName().startsWith("io.floatvalve") && !visible(c))
                .toList();
        if (!hidden.isEmpty()) {
          events.add(
              SimpleConditionEvent.violated(method, method.getFullName() + " uses " + hidden));
        }
      }
    };
  }

  /** Abstract classes may be public, because other modules extend them. */
  private static boolean implementsUnsealedInterface(JavaClass c) {
    if (c.isInterface() || c.getModifiers().contains(JavaModifier.ABSTRACT)) {
      return false;
    }
    return c.getAllRawInterfaces().stream()
        .filter(i -> i.getPackageName().startsWith("io.floatvalve"))
        .anyMatch(i -> !i.reflect().isSealed());
  }

  private static boolean visible(JavaClass c) {
    return c.getModifiers().contains(JavaModifier.PUBLIC)
        && c.getEnclosingClass().map(ArchitectureTest::visible).orElse(true);
  }

  private static JavaClass outermost(JavaClass c) {
    return c.getEnclosingClass().map(ArchitectureTest::outermost).orElse(c);
  }
}
