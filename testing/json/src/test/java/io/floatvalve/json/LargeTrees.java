package io.floatvalve.json;

import io.floatvalve.json.DepthTest.Style;

/** Measures the decoding of a tree with 200 levels, in the heap that this JVM was given. */
public final class LargeTrees {
  private LargeTrees() {}

  /** The argument is the size in MB. */
  public static void main(String[] arguments) throws Exception {
    int bytes = Integer.parseInt(arguments[0]) * 1_000_000;
    long heap = Runtime.getRuntime().maxMemory() >> 20;
    for (Ours way : new Ours[] {Ours.JSON_CODEC, Ours.BOOT_3}) {
      StringBuilder row =
          new StringBuilder("| %s | %s MB in %d MB".formatted(way, arguments[0], heap));
      for (Style style : new Style[] {Style.EXACT, Style.WITHOUT_IS, Style.TWO_SPELLINGS}) {
        byte[] json = style.tree(200, bytes / style.tree(0, 1).length);
        way.side.reader().read(json, DepthTest.Folder.class); // warms up
        long start = System.nanoTime();
        way.side.reader().read(json, DepthTest.Folder.class);
        row.append(" | %s %d ms".formatted(style, (System.nanoTime() - start) / 1_000_000));
      }
      System.out.println(row + " |");
    }
  }
}
