<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.floatvalve</groupId>
    <artifactId>floatvalve</artifactId>
    <version>0.2.0-SNAPSHOT</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>floatvalve-testing-published</artifactId>
  <name>Floatvalve published files</name>
  <description>Tests of what is published: the public API and the dependencies of each module.</description>
  <properties>
    <module.name>io.floatvalve.published</module.name>
    <maven.deploy.skip>true</maven.deploy.skip>
    <test.unanalysed>PublicApiTest</test.unanalysed>
  </properties>
  <dependencies>
    <!-- The tests check the published modules. So Maven must build these modules before. -->
    <dependency>
      <groupId>io.floatvalve</groupId>
      <artifactId>floatvalve-jackson</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.floatvalve</groupId>
      <artifactId>floatvalve-rabbitmq</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.floatvalve</groupId>
      <artifactId>floatvalve-pulsar</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.floatvalve</groupId>
      <artifactId>floatvalve-test</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>io.floatvalve</groupId>
      <artifactId>floatvalve-spring-boot-starter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
