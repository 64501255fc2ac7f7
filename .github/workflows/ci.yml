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

  benchmarks-and-simulations:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npx -y deno@2.9.6 task bench:smoke
      - run: npx -y deno@2.9.6 task test:slow membership
      - run: npx -y deno@2.9.6 task test:slow exhaustion

  slow-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npx -y deno@2.9.6 task test:slow types
      - run: npx -y deno@2.9.6 task test:slow long
      - run: npx -y deno@2.9.6 task test:slow postgres
      - run: npx -y deno@2.9.6 task test:slow examples

  runtimes:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npx -y deno@2.9.6 task test:slow runtimes
