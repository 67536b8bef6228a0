# What `npm test` runs: lint, types, unit tests, and the most important tests with BEAM nodes.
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
        os: [ubuntu-latest]
        include:
          - { node: 24, os: macos-latest, only: --unit }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
      - if: ${{ !matrix.only }}
        run: sudo apt-get update -qq && sudo apt-get install -y --no-install-recommends erlang-base erlang-crypto
      - run: npm test -- ${{ matrix.only }}
