package io.floatvalve.published;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathConstants;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Document;
import org.w3c.dom.NodeList;

/** Checks that {@code floatvalve-bom} lists exactly the published modules. */
final class BomTest {
  private static final String DEPENDENCY = "/project/dependencyManagement/dependencies/dependency/";

  @Test
  void bom_listsThePublishedModules() throws Exception {
    Path bom = PublishedModules.ROOT.resolve("sdk-bom/pom.xml");
    List<String> modules = new ArrayList<>();
    for (Path module : PublishedModules.all()) {
      modules.addAll(texts(module.resolve("pom.xml"), "/project/artifactId"));
    }

    assertThat(texts(bom, DEPENDENCY + "artifactId")).containsExactlyInAnyOrderElementsOf(modules);
    assertThat(texts(bom, DEPENDENCY + "version")).containsOnly("${project.version}");
    assertThat(texts(bom, "/project/version"))
        .isEqualTo(texts(PublishedModules.ROOT.resolve("pom.xml"), "/project/version"));
  }

  private static List<String> texts(Path pom, String path) throws Exception {
    Document document =
        DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(pom.toFile());
    NodeList nodes =
        (NodeList)
            XPathFactory.newInstance().newXPath().evaluate(path, document, XPathConstants.NODESET);
    List<String> texts = new ArrayList<>();
    for (int i = 0; i < nodes.getLength(); i++) {
      texts.add(nodes.item(i).getTextContent());
    }
    return texts;
  }
}
