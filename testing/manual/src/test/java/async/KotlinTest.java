package async;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jetbrains.kotlin.cli.common.ExitCode;
import org.jetbrains.kotlin.cli.jvm.K2JVMCompiler;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.module.kotlin.ExtensionsKt;

/** Compiles and runs {@code src/test/kotlin}, with and without {@code -java-parameters}. */
@NeedsRabbit
final class KotlinTest {
  // The packages of the two builds. Kotlin's module cannot load two value classes with one name.
  private static final String PLAIN = "async";
  private static final String PARAMETERS = "parameters";
  private static final Map<String, ClassLoader> BUILDS = new HashMap<>();

  @BeforeAll
  static void compile(@TempDir Path folder) throws Exception {
    String libraries =
        Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(each -> each.matches(".*(sdk-api|jackson|kotlin-stdlib|coroutines|jspecify).*"))
            .collect(Collectors.joining(File.pathSeparator));
    for (String build : List.of(PLAIN, PARAMETERS)) {
      Path classes = folder.resolve(build);
      List<String> arguments = new ArrayList<>(List.of("-no-stdlib", "-Werror"));
      arguments.addAll(List.of("-cp", libraries, "-d", classes.toString()));
      if (build.equals(PARAMETERS)) {
        String source = Files.readString(Path.of("src/test/kotlin/Samples.kt"));
        Path copy =
            Files.writeString(folder.resolve("Samples.kt"), source.replaceFirst(PLAIN, build));
        arguments.addAll(List.of("-java-parameters", copy.toString()));
      } else {
        arguments.add("src/test/kotlin");
      }
      assertThat(new K2JVMCompiler().exec(System.err, arguments.toArray(String[]::new)))
          .isEqualTo(ExitCode.OK);
      BUILDS.put(build, new URLClassLoader(new URL[] {classes.toUri().toURL()}));
    }
  }

  private static Class<?> load(String build, String name) throws ClassNotFoundException {
    return BUILDS.get(build).loadClass(build + "." + name);
  }

  private static Object read(Class<?> type, String json) {
    return JsonCodec.of(type).decode(Message.of(json.getBytes(UTF_8)));
  }

  private static <T> String write(Class<T> type, Object value) {
    return new String(JsonCodec.of(type).encode(type.cast(value)).payload(), UTF_8);
  }

  @Test
  void coroutineHandler_losesNothing(RabbitNode node) throws Exception {
    try (var full = new FullQueue(node)) {
      load(PLAIN, "ServiceKt")
          .getMethod("relay", Messaging.class, String.class, Publisher.class)
          .invoke(null, full.messaging, full.source, full.out);

      full.assertThatNoneIsLost();
    }
  }

  /** Each line of a file is what {@code JsonCodec.of} in that release writes for one sample. */
  @ParameterizedTest
  @ValueSource(strings = {PLAIN, PARAMETERS})
  void messagesOfARelease_areReadWithTheirValues_andWrittenAlike(String build) throws Exception {
    List<?> samples = (List<?>) load(build, "SamplesKt").getMethod("samples").invoke(null);
    List<String> released =
        Files.readAllLines(Path.of("src/test/resources/kotlin/99949fab-" + build + ".jsonl"));

    assertThat(released).hasSameSizeAs(samples);
    for (int i = 0; i < samples.size(); i++) {
      Object sample = samples.get(i);
      assertThat(read(sample.getClass(), released.get(i))).isEqualTo(sample);
      assertThat(write(sample.getClass(), sample)).isEqualTo(released.get(i));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          Item     | {"Id":"1","Amount":2}    | Item(id=1, amount=2)
          Defaults | {}                       | Defaults(id=none, amount=1, note=none)
          Mutable  | {"tags":[null]}          | Mutable(isPaid=false, tags=[null])
          Defaults | {"AMOUNT":2}             | Defaults(id=none, amount=2, note=none)
          Single   | {"is_open":true}         | Single(isOpen=true)
          Single   | {"isOpen":true,"open":0} | Single(isOpen=true)
          Bean     | {"next":{"paid":true}}   | false, true, null
          Renamed  | {"order_id":"1","id":2}  | Renamed(id=1)
          Boxed    | {"ids":["1"]}            | Boxed(ids=[OrderId(value=1)], discount=null)
          """)
  void jsonOfOtherPublishers_isRead(String type, String json, String value) throws Exception {
    assertThat(read(load(PLAIN, type), json)).hasToString(value);
    assertThat(read(load(PARAMETERS, type), json)).hasToString(value);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          Item  | {"amount":2}            | Item.id: the value is missing
          Item  | {"id":"1","count":2}    | Item.amount: the value is missing
          Single   | {}                   | Single.isOpen: the value is missing
          Defaults | {"data":{"id":"1"}}  | no field that can be set
          Item  | {"id":"1","amount":2.9} | amount
          Order | {"paid":null,"total":1} | isPaid
          """)
  void invalidJson_throws(String type, String json, String field) {
    assertThatThrownBy(() -> read(load(PLAIN, type), json)).hasMessageContaining(field);
  }

  @Test
  void numberWithThePrefixIs_isWritten() throws Exception {
    Class<?> type = load(PLAIN, "Row");

    assertThat(write(type, read(type, "{\"is_deleted\":1}"))).isEqualTo("{\"isDeleted\":1}");
  }

  @Test
  void mapperOfTheModule_readsTheNamesOfJava() throws Exception {
    List<?> samples = (List<?>) load(PLAIN, "SamplesKt").getMethod("samples").invoke(null);
    var mapper = ExtensionsKt.jacksonMapperBuilder().build();

    for (Object sample : samples) {
      Message written = Message.of(write(sample.getClass(), sample).getBytes(UTF_8));
      assertThat(JsonCodec.of(sample.getClass(), mapper).decode(written)).isEqualTo(sample);
    }
  }

  @Test
  void mapperOfTheModule_keepsUnusualProperties() throws Exception {
    String json = "{\"isIn\":\"a\",\"hashes\":[18446744073709551615],\"secrets\":[\"b\"]}";
    Object value = read(load(PLAIN, "Unusual"), json);
    var codec = JsonCodec.of(Object.class, ExtensionsKt.jacksonMapperBuilder().build());

    assertThat(codec.encode(value).payload()).asString(UTF_8).isEqualTo(json);
  }

  @Test
  @SuppressWarnings("unchecked") // the class of the value is compiled at run time
  void mapperOfTheModule_writesKotlinsNames() throws Exception {
    var codec =
        (Codec<Object>) load(PLAIN, "ServiceKt").getMethod("codecWithKotlinNames").invoke(null);
    String json = "{\"isPaid\":true,\"isGift\":false,\"total\":1}";

    assertThat(codec.encode(read(load(PLAIN, "Order"), json)).payload())
        .asString(UTF_8)
        .isEqualTo(json);
  }
}
