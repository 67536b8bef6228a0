# Every test there is, on Debian 12: its packages are the peers. The tests make network namespaces, which needs privileges.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --privileged
    timeout-minutes: 180
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git xz-utils
      - uses: actions/checkout@v4
      # tests ask git, and the folder belongs to a user outside the container
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      # installs the Kubernetes API server
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: npm test -- --nightly
