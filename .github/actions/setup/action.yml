name: Set up
description: Install Go, Node.js, micromamba and the Debian packages that the tests need, and restore the built tools.
inputs:
  cache:
    description: A name that distinguishes the caches of the jobs in a matrix.
    default: all
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v5
      with:
        go-version-file: go.mod
    - uses: actions/setup-node@v4
      with:
        node-version-file: internal/console/package.json
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: /usr/local/bin/micromamba
    - uses: actions/cache@v4
      with:
        path: ~/.cache/ringkv
        key: tools-${{ github.job }}-${{ inputs.cache }}-${{ hashFiles('go.mod', 'hack/tools/**/go.sum', 'hack/redis-servers') }}
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        .ci/run packages
