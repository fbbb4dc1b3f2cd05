<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: GPL-2.0-only -->
<!-- Debezium's connector for PostgreSQL, for tools/build/setup.sh. Kafka Connect loads it apart from its own classes. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>kbroker</groupId>
    <artifactId>tests</artifactId>
    <version>1</version>
    <relativePath>../../../../lib/pom.xml</relativePath>
  </parent>
  <artifactId>debezium</artifactId>
  <dependencies>
    <dependency>
      <groupId>io.debezium</groupId>
      <artifactId>debezium-connector-postgres</artifactId>
      <version>3.8.0.Final</version>
    </dependency>
  </dependencies>
</project>
