name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        tier: [quick, integration]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # Containers, network namespaces and system packages need root.
      - run: sudo env "PATH=$PATH" CI=true npm test -- --${{ matrix.tier }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: junit-${{ matrix.tier }}
          path: .test-results/junit.xml
          include-hidden-files: true

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    env:
      TRIARCH_ADDONS: /tmp/triarch-programs
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/cache@v4
        with:
          path: ${{ env.TRIARCH_ADDONS }}
          key: programs-${{ hashFiles('tools/test/programs/*') }}
      - run: npm run test:programs
      - run: sudo --preserve-env=TRIARCH_ADDONS env "PATH=$PATH" CI=true npm run test:long -- --shard ${{ matrix.shard }}/${{ strategy.job-total }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: junit-long-${{ matrix.shard }}
          path: |
            .test-results/junit.xml
            .test-results/findings/
          include-hidden-files: true

  packages:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install --yes rpm
      - run: npm run check:traefik
      - run: npm run package -- --package-version "${GITHUB_REF_NAME#v}"
      - run: npm sbom --sbom-format cyclonedx --package-lock-only --omit dev > release/sbom.cdx.json
      - run: sha256sum sbom.cdx.json >> SHA256SUMS
        working-directory: release
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: release/
          if-no-files-found: error
