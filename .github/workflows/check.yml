# Runs the linter, the type checker, and the tests that need only Erlang, Elixir and OpenSSL.
name: check
on: [push, pull_request]
permissions:
  contents: read
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # the oldest version that the packages support, and all maintained ones
        node: ["20.19", 22, 24, 26]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests read earlier releases from the history
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
      - run: sudo apt-get update -qq && sudo apt-get install -y --no-install-recommends erlang-nox erlang-dev elixir
      - run: npm test -- --portable
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests read earlier releases from the history
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: brew install erlang elixir openssl
      - run: npm test -- --portable
