package io.floatvalve.json;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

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

    byte[] tree(int levels) {
      String json = String.join(",", Collections.nCopies(LEAVES, template.formatted("")));
      for (int i = 0; i < levels; i++) {
        json = template.formatted(json);
      }
      return json.getBytes(UTF_8);
    }
  }

  private static final int LEAVES = 2000;

  /** The known faults: Jackson 3 buffers each level again, and Jackson 2 reads no snake case. */
  private static final Set<Style> BUFFERED =
      Set.of(Style.TYPE_SECOND, Style.WITHOUT_IS, Style.TWO_SPELLINGS);

  @Test
  void fortyLevels_needLittleMoreThanOne() throws Exception {
    List<String> growing = new ArrayList<>();
    List<String> known = new ArrayList<>();
    for (Ours way : Ours.values()) {
      for (Class<?> type : List.of(Folder.class, Bean.class, Typed.class)) {
        for (Style style : Style.values()) {
          if (way == Ours.BOOT_3 && style == Style.SNAKE_CASE) {
            continue;
          }
          String name = way + " " + type.getSimpleName() + " " + style;
          allocated(way, type, style, 1); // inspects the class
          if (allocated(way, type, style, 40) > 2 * allocated(way, type, style, 1)) {
            growing.add(name);
          }
          if (way != Ours.BOOT_3
              && BUFFERED.contains(style)
              && (style != Style.TYPE_SECOND || type == Typed.class)) {
            known.add(name);
          }
        }
      }
    }

    assertThat(growing).containsExactlyElementsOf(known);
  }

  private static long allocated(Ours way, Class<?> type, Style style, int levels) throws Exception {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    byte[] json = style.tree(levels);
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
