# Runs every test on Debian 12, whose packages provide the real peers. The container is privileged because tests create network namespaces.
# Each night tries new seeds, so a release does not wait for this workflow.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        # the names in scripts/lib/nightly-parts.ts
        part:
          [
            week,
            histories,
            simulator,
            packages,
            fuzz,
            pods,
            deploy,
            faults,
            discovery,
            boundary,
            machines,
            rest,
            portable,
          ]
    # The host's AppArmor profiles also apply inside the container, so a newer Ubuntu could break the tests.
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # Without an init process, an orphan that has exited would still look alive.
      options: --privileged --init --ulimit core=-1
      env:
        LANG: C.UTF-8
    timeout-minutes: 120
    steps:
      # Node.js does not start without libatomic.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libatomic1 xz-utils
      - uses: actions/checkout@v7
        with:
          # Some tests read earlier releases from the history.
          fetch-depth: 0
      # Tests run git, which refuses a checkout that belongs to a user outside the container.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v7
        with:
          # the version inside the standalone binary
          node-version: 26
      # The test script installs the Kubernetes API server, Nomad, a trace collector and other builds of Node.js with micromamba.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # The core file of a crashed node is uploaded with the reports.
      - run: echo "$GITHUB_WORKSPACE/.test-cache/reports/core.%e.%p" > /proc/sys/kernel/core_pattern
      - run: npm test -- --nightly=${{ matrix.part }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: test-reports-${{ matrix.part }}
          path: .test-cache/reports
          include-hidden-files: true
