# Runs the linter, the type checker, and the tests that need only Erlang, Elixir and OpenSSL.
name: check
on: [push, pull_request]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests read earlier releases from the history
      - uses: actions/setup-node@v7
        with:
          node-version: 26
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
          node-version: 26
      - run: brew install erlang elixir openssl
      - run: npm start -- --once
      - run: npm test -- --portable
  # The tests need WSL, so this job tries what a Windows user does. Node.js nodes stand in for the demo's BEAM nodes.
  windows:
    runs-on: windows-latest
    timeout-minutes: 20
    defaults:
      run:
        shell: cmd
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm start -- --once
      - run: npm run pack
      - run: mkdir "%RUNNER_TEMP%\from-file" "%RUNNER_TEMP%\from-git"
      - name: Install from a file
        working-directory: ${{ runner.temp }}/from-file
        run: call npm install --prefix . "%GITHUB_WORKSPACE%\packed\alone\isthmus.tgz" && call node_modules\.bin\isthmus --version
      - name: Install from git
        working-directory: ${{ runner.temp }}/from-git
        run: call npm install --prefix . "git+file:///%GITHUB_WORKSPACE:\=/%" && call node_modules\.bin\isthmus --version
      - name: Import the client, with its types
        working-directory: ${{ runner.temp }}/from-git
        run: |
          echo import { connect } from "isthmus/client"; console.log(connect.name); > use.mts
          node "%GITHUB_WORKSPACE%\node_modules\typescript\bin\tsc" --module nodenext --skipLibCheck use.mts && node use.mjs
  # The npm package with musl and BusyBox: the demo, a worker, and the recipe in docs/guides/other-deployments.md.
  alpine:
    runs-on: ubuntu-latest
    container:
      image: node:26-alpine
      options: --init
    timeout-minutes: 20
    steps:
      - run: apk add --no-cache elixir erlang git
      - uses: actions/checkout@v7
      - run: npm start -- --once
      - run: npm run pack
      - name: Call a worker
        working-directory: beam
        run: |
          mix test --only "test:test pool: calls and streams carry terms, and the handler knows its caller"
      - name: Unpack the package as a release would
        run: |
          mkdir -p /overlays/isthmus /overlays/bin
          tar -xzf packed/alone/isthmus.tgz -C /overlays/isthmus --strip-components=1
          ln -s ../isthmus/bin/isthmus.js /overlays/bin/isthmus
          RELEASE_NODE=one@127.0.0.1 /overlays/bin/isthmus check --without-secrets examples/form/form.yaml
