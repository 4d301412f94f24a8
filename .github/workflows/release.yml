# Publishes a release for a tag. See docs/development/release.md.
name: Release

on:
  push:
    tags: ["v*"]
  # A run by hand builds and tries the release, and publishes nothing.
  workflow_dispatch:

permissions: {}

concurrency:
  group: release-${{ github.ref }}

jobs:
  build:
    name: Build
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          # The Debian package's version counts the commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - run: npm run setup && npm run audit
      - run: npm run release
        env:
          DEBFULLNAME: ${{ vars.DEBFULLNAME || github.repository_owner }}
          DEBEMAIL: ${{ vars.DEBEMAIL }}
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: dist/release
          compression-level: 0
          overwrite: true

  try:
    name: Try on ${{ matrix.arch }}
    needs: build
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist/release
      - run: sudo install "dist/release/files/e2d-linux-$ARCH" /usr/local/bin/e2d
        env:
          ARCH: ${{ matrix.arch }}
      - run: test/release/try-binary.sh 3
      - name: Load the image for this architecture into Docker
        run: |
          if ! command -v skopeo; then sudo apt-get update && sudo apt-get install -y skopeo; fi
          skopeo copy dir:dist/release/image "docker-archive:$RUNNER_TEMP/image.tar:localhost/e2d:try"
          docker load --input "$RUNNER_TEMP/image.tar"
      - run: test/release/try-image.sh localhost/e2d:try

  # Only this job can write, and it runs no npm package.
  publish:
    name: Publish
    if: github.event_name == 'push'
    needs: try
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # Creates the release.
      packages: write # Pushes the image and the chart.
      id-token: write # Gets the certificate that signs the provenance.
      attestations: write # Stores the provenance.
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist/release
      - id: release
        run: cat dist/release/release.env >> "$GITHUB_OUTPUT"
      - uses: actions/attest@v4
        with:
          subject-path: dist/release/files/*
      - uses: actions/attest@v4
        with:
          subject-name: ${{ steps.release.outputs.image }}
          subject-digest: ${{ steps.release.outputs.digest }}
      - run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          src/packaging/release/publish.sh dist/release
        env:
          GH_TOKEN: ${{ github.token }}
