# Runs the merge gate, the phases of `make qualify`, the race detector, a vulnerability check and a macOS smoke test.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init # the fault tests create network namespaces and mount tmpfs
    strategy:
      fail-fast: false
      matrix:
        command:
          - .ci/run
          - make qualify PHASES='release measured quarantined'
          - make qualify PHASES='platforms models sim chaos limits'
          - make qualify PHASES='compat stores gitops demo'
          - make test-race
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # upgrade tests build earlier releases
      - uses: ./.github/actions/setup
        with:
          cache: ${{ strategy.job-index }}
      - run: ${{ matrix.command }}

  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable # as for releases; the standard library is checked too
      - run: make vulncheck

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make build demo
      - run: go test -short ./internal/kv/storage/vfs/... ./internal/kv/storage/wal/... ./internal/kv/replication/transport/... ./internal/tcp/...
        env:
          RINGKV_MEASURE: 0

  e2e:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq debootstrap debian-archive-keyring
      - run: sudo --preserve-env env "PATH=$PATH" make qualify PHASES='cluster e2e'
