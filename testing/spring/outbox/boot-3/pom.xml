<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 https://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.floatvalve</groupId>
    <artifactId>floatvalve-testing-spring-outbox</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>floatvalve-testing-spring-outbox-boot-3</artifactId>
  <name>Floatvalve testing/spring/outbox/boot-3</name>
  <properties>
    <boot.version>3.5.16</boot.version>
  </properties>
</project>
