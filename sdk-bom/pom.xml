<?xml version="1.0" encoding="UTF-8"?>
<!-- This POM has no parent. Otherwise, applications that import it would also get the versions of the
     libraries in Floatvalve's own build. -->
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <groupId>io.floatvalve</groupId>
  <artifactId>floatvalve-bom</artifactId>
  <version>0.4.0</version>
  <packaging>pom</packaging>
  <name>Floatvalve BOM</name>
  <description>The versions of all Floatvalve artifacts.</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
      <distribution>repo</distribution>
    </license>
  </licenses>
  <developers>
    <developer>
      <name>The Floatvalve maintainers</name>
    </developer>
  </developers>
  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.floatvalve</groupId>
        <artifactId>floatvalve-api</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.floatvalve</groupId>
        <artifactId>floatvalve-rabbitmq</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.floatvalve</groupId>
        <artifactId>floatvalve-pulsar</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.floatvalve</groupId>
        <artifactId>floatvalve-jackson</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.floatvalve</groupId>
        <artifactId>floatvalve-test</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.floatvalve</groupId>
        <artifactId>floatvalve-spring-boot-starter</artifactId>
        <version>${project.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>
  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.1.4</version>
        </plugin>
        <plugin>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.1.4</version>
        </plugin>
      </plugins>
    </pluginManagement>
  </build>
</project>
