# Runs the commands of the README on the systems that its readers have. The full check is .ci/run.
name: README

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  commands:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    env:
      CI: "false" # GitHub sets it to true, which would select the full check.
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Some tests compare the code with earlier releases.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
      - run: ./demo
        if: runner.os != 'Windows'
      - run: ./check
        if: runner.os != 'Windows'
      # On Windows, this step runs in PowerShell.
      - run: mvn install -Prelease -Dfast "-Dmaven.test.skip" -am -pl sdk-bom,sdk-rabbit,sdk-pulsar,sdk-jackson,sdk-jdbc,sdk-test,sdk-spring
