package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The memory for decoding grows with the size of a payload, and not with its depth. The test counts
 * the bytes that it allocates, which do not depend on the load of the machine.
 */
@Tag("slow")
final class DepthTest {
  interface Tree {
    List<? extends Tree> subFolders();
  }

  record Folder(String id, Boolean isShared, List<Folder> subFolders) implements Tree {}

  static final class Bean implements Tree {
    public String id;
    public Boolean isShared;
    public List<Bean> subFolders;

    @Override
    public List<Bean> subFolders() {
      return subFolders;
    }
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
  @JsonSubTypes(@JsonSubTypes.Type(value = Branch.class, name = "branch"))
  interface Typed extends Tree {}

  record Branch(String id, Boolean isShared, List<Typed> subFolders) implements Typed {}

  /** How a publisher writes a folder. */
  enum Style {
    EXACT("{'type':'branch','id':'a','isShared':true,'subFolders':[%s]}"),
    TYPE_SECOND("{'id':'a','type':'branch','isShared':true,'subFolders':[%s]}"),
    OTHER_CASE("{'type':'branch','Id':'a','IsShared':true,'SubFolders':[%s]}"),
    SNAKE_CASE("{'type':'branch','id':'a','is_shared':true,'sub_folders':[%s]}"),
    WITHOUT_IS("{'type':'branch','id':'a','shared':true,'subFolders':[%s]}"),
    TWO_SPELLINGS("{'type':'branch','_id':{'$oid':'b'},'subFolders':[%s],'id':'a'}");

    private final String template;

    Style(String template) {
      this.template = template.replace('\'', '"');
    }

    byte[] tree(int levels, int leaves) {
      String deepest = String.join(",", Collections.nCopies(leaves, template.formatted("")));
      String[] ends = template.split("%s", 2);
      return (ends[0].repeat(levels) + deepest + ends[1].repeat(levels)).getBytes(UTF_8);
    }
  }

  private static final int LEAVES = 2000;

  static Stream<Arguments> cases() {
    return Stream.of(Ours.values())
        .flatMap(
            way ->
                Stream.of(Folder.class, Bean.class, Typed.class)
                    .flatMap(
                        type ->
                            Stream.of(Style.values()).map(style -> arguments(way, type, style))));
  }

  @ParameterizedTest
  @MethodSource("cases")
  void fortyLevels_needLittleMoreThanOne(Ours way, Class<?> type, Style style) throws Exception {
    allocated(way, type, style, 1); // inspects the class

    assertThat(allocated(way, type, style, 40)).isLessThan(2 * allocated(way, type, style, 1));
  }

  @ParameterizedTest
  @MethodSource("cases")
  void treeBeyondJacksonsLimit_cannotBeDecoded(Ours way, Class<?> type, Style style) {
    assertThatThrownBy(() -> way.side.reader().read(style.tree(600, 1), type))
        .hasMessageContaining("too long or too deep");
  }

  private static long allocated(Ours way, Class<?> type, Style style, int levels) throws Exception {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    byte[] json = style.tree(levels, LEAVES);
    long before = threads.getCurrentThreadAllocatedBytes();
    Tree tree = (Tree) way.side.reader().read(json, type);
    long bytes = threads.getCurrentThreadAllocatedBytes() - before;

    for (int i = 1; i < levels; i++) {
      tree = tree.subFolders().get(0);
    }
    assertThat(tree.subFolders()).hasSize(LEAVES);
    return bytes;
  }
}
