name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: buildpack-deps:bookworm
      volumes: [/var/lib/docker] # the engine for kind cannot use the overlay file system of the container
      options: --privileged --init # the fault tests create network namespaces and mount tmpfs
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: make nightly
