# Pushing a tag such as v0.14.0 builds, signs and publishes that version: the image and the chart in GitHub's container registry, and a GitHub
# release with the standalone binaries and the packages. After a failure, the job can be run again.
# If the repository's variable PUBLISH_TO_NPM is "true", the packages also go to npm. That needs no token, because this workflow is then the
# trusted publisher of each package. docs/contributing/releasing.md explains how to set that up.
# A run that is started by hand is a trial. It checks and builds everything, and publishes nothing.
name: publish
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # The full check, whose seeds are fixed. nightly.yml explains the container and its steps.
  check:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --privileged --init
      env:
        LANG: C.UTF-8
    timeout-minutes: 120
    steps:
      # Node.js does not start without libatomic.
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libatomic1 xz-utils
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm run program
      - run: SHOP_EPMD_PORT=4369 BILLING_EPMD_PORT=4370 dist/isthmus-macos-arm64 check --without-secrets examples/two-clusters/isthmus.yaml
      - uses: actions/upload-artifact@v7
        with:
          name: macos
          path: dist/isthmus-macos-arm64
          if-no-files-found: error
  # This job may sign and publish, so it runs only GitHub's own actions. The runner's image has buildah and Helm 3.
  publish:
    needs: [check, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    env:
      PUBLISH_TO_NPM: ${{ vars.PUBLISH_TO_NPM == 'true' }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: macos
          path: macos
      - run: npm run release -- macos/isthmus-macos-arm64
      - run: SHOP_EPMD_PORT=4369 BILLING_EPMD_PORT=4370 dist/release/isthmus-linux-amd64 check --without-secrets examples/two-clusters/isthmus.yaml
      - if: env.PUBLISH_TO_NPM == 'true'
        run: node scripts/publish.mjs --dry-run
      - name: Attest the provenance of each file
        if: github.event_name == 'push'
        uses: actions/attest@v4
        with:
          subject-checksums: dist/release/SHA256SUMS
      - name: Attest the bill of materials of the binaries
        if: github.event_name == 'push'
        uses: actions/attest@v4
        with:
          subject-path: dist/release/isthmus-linux-*
          sbom-path: dist/release/isthmus.cdx.json
      - name: Push the image
        if: github.event_name == 'push'
        id: image
        env:
          TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          name=ghcr.io/${GITHUB_REPOSITORY,,}
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<< "$TOKEN"
          buildah manifest create image "containers-storage:localhost/isthmus:$version-"{amd64,arm64}
          buildah manifest push --all --format=v2s2 --digestfile=digest image "docker://$name:$version"
          echo "name=$name" >> "$GITHUB_OUTPUT"
          echo "digest=$(cat digest)" >> "$GITHUB_OUTPUT"
      - name: Attest the image
        if: github.event_name == 'push'
        uses: actions/attest@v4
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - name: Push the chart
        if: github.event_name == 'push'
        env:
          TOKEN: ${{ github.token }}
        run: |
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<< "$TOKEN"
          helm push dist/release/isthmus-chart-*.tgz "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      # A version on npm cannot be replaced, so it comes after the uploads that can.
      - name: Publish the npm packages
        if: github.event_name == 'push' && env.PUBLISH_TO_NPM == 'true'
        run: node scripts/publish.mjs
      - name: Publish the release
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          find dist/release -maxdepth 1 -type f -not -name NOTES.md -exec \
            gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/release/NOTES.md {} +
