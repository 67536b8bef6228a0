# Pushing a tag such as v0.5.0 builds, signs and publishes that version: the packages on npm, the image in GitHub's container registry,
# and a GitHub release with the standalone binaries. npm needs no token, because this workflow is the trusted publisher of each package.
# CONTRIBUTING.md explains how to set that up. After a failure, the job can be run again.
name: publish
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  # Nothing is published unless the whole nightly run passes on the tagged commit.
  nightly:
    uses: ./.github/workflows/nightly.yml
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm run program
      - run: SHOP_EPMD_PORT=4369 BILLING_EPMD_PORT=4370 dist/isthmus-macos-arm64 check --without-secrets examples/two-clusters/isthmus.yaml
      - uses: actions/upload-artifact@v7
        with:
          name: macos
          path: dist/isthmus-macos-arm64
          if-no-files-found: error
  publish:
    needs: [nightly, macos]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm test -- --unit
      - uses: actions/download-artifact@v8
        with:
          name: macos
          path: macos
      - run: npm run release -- macos/isthmus-macos-arm64
      - run: SHOP_EPMD_PORT=4369 BILLING_EPMD_PORT=4370 dist/release/isthmus-linux-amd64 check --without-secrets examples/two-clusters/isthmus.yaml
      - name: Attest the provenance of each file
        uses: actions/attest@v4
        with:
          subject-checksums: dist/release/SHA256SUMS
      - name: Attest the bill of materials of the binaries
        uses: actions/attest@v4
        with:
          subject-path: dist/release/isthmus-linux-*
          sbom-path: dist/release/isthmus.cdx.json
      - run: node scripts/publish.mjs
      - name: Push the image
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
      - uses: actions/attest@v4
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.image.outputs.digest }}
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          find dist/release -maxdepth 1 -type f -not -name NOTES.md -exec \
            gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/release/NOTES.md {} +
