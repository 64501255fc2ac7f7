name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: .ci/run

  slow:
    strategy:
      fail-fast: false
      matrix:
        task:
          - bench:smoke
          - test:slow browser
          - test:slow examples
          - test:slow long
          - test:slow postgres
          - test:slow protobufjs
          - test:slow rolling
          - test:slow runtimes
          - test:slow types
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # Some tests check out earlier releases.
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npx -y deno@2.9.6 task ${{ matrix.task }}
