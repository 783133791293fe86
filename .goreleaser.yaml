# Use `make release`. It runs GoReleaser in a clone of the last commit and adds the remaining artifacts; see docs/inside/release.md.
version: 2
project_name: ringkv
dist: build/dist

# Local settings must not affect the binaries.
env: [CGO_ENABLED=0, GOFLAGS=-trimpath -tags=disable_grpc_modules, GOWORK=off, GOEXPERIMENT=]

before:
  hooks:
    - mkdir -p build/completions
    - sh -c 'go run ./cmd/kvctl completion bash > build/completions/kvctl.bash'
    - sh -c 'go run ./cmd/kvctl completion zsh > build/completions/_kvctl'
    - sh -c 'go run ./cmd/kvctl completion fish > build/completions/kvctl.fish'
    - ln -sf kvctl build/kubectl-kv
    - go run ./hack/bundle -version {{ .Version }} build/bundle

builds:
  - &build
    id: kvctl
    binary: kvctl
    main: ./cmd/kvctl
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64]
    flags: [-buildvcs=true] # the version comes from the tag
    ldflags: [-s -w]
    mod_timestamp: "{{ .CommitTimestamp }}"
  - <<: *build
    id: kvnode
    binary: kvnode
    main: ./cmd/kvnode
  - <<: *build
    id: manager # only in the image
    binary: manager
    main: ./cmd/manager
    targets: [linux_amd64, linux_arm64]

archives:
  - id: binaries
    ids: [kvctl, kvnode]
    name_template: "ringkv_{{ .Os }}_{{ .Arch }}"
    builds_info: {owner: root, group: root}
    files:
      - src: LICENSE
        info: &file {owner: root, group: root, mode: 0644, mtime: "{{ .CommitDate }}"}
      - {src: build/completions, dst: completions, info: *file}
      - {src: build/kubectl-kv, strip_parent: true, info: {<<: *file, mode: 0777}}
  - id: plugin # krew rejects archives with symbolic links
    ids: [kvctl]
    name_template: "kubectl-kv_{{ .Os }}_{{ .Arch }}"
    builds_info: {owner: root, group: root}
    files:
      - {src: LICENSE, info: *file}
  - id: chart
    meta: true
    name_template: "ringkv-{{ .Version }}"
    formats: [tgz]
    files:
      - {src: charts/ringkv, dst: ringkv, info: *file}
  - id: bundle
    meta: true
    name_template: ringkv-bundle
    files:
      - {src: build/bundle, dst: ., info: *file}

nfpms:
  - ids: [kvctl, kvnode]
    formats: [deb]
    file_name_template: "ringkv_{{ .Arch }}"
    maintainer: The ringkv project <https://github.com/ringkv/ringkv>
    homepage: https://github.com/ringkv/ringkv
    section: database
    priority: optional
    suggests: [redis-tools]
    description: |-
      distributed key-value store for Redis clients
      ringkv acknowledges a write once a majority of replicas have it on disk.
      This package contains kvnode, which runs as a standalone server or a cluster
      node, and kvctl, which manages clusters locally and on Kubernetes.
    mtime: "{{ .CommitDate }}"
    contents:
      - {src: kvctl, dst: /usr/bin/kubectl-kv, type: symlink, file_info: {<<: *file, mode: 0777}}
      - {src: build/completions/kvctl.bash, dst: /usr/share/bash-completion/completions/kvctl, file_info: *file}
      - {src: build/completions/_kvctl, dst: /usr/share/zsh/vendor-completions/_kvctl, file_info: *file}
      - {src: build/completions/kvctl.fish, dst: /usr/share/fish/vendor_completions.d/kvctl.fish, file_info: *file}
      - {src: hack/release/deb/ringkv.service, dst: /lib/systemd/system/ringkv.service, file_info: *file}
      - {src: hack/release/deb/ringkv.default, dst: /etc/default/ringkv, type: config, file_info: *file}
      - {src: hack/release/deb/copyright, dst: /usr/share/doc/ringkv/copyright, file_info: *file}
    scripts:
      postinstall: hack/release/deb/postinst
      preremove: hack/release/deb/prerm
      postremove: hack/release/deb/postrm

krews:
  - name: kv
    ids: [plugin]
    skip_upload: true
    url_template: "https://github.com/ringkv/ringkv/releases/download/{{ .Tag }}/{{ .ArtifactName }}"
    homepage: https://github.com/ringkv/ringkv
    short_description: Manage ringkv clusters and their data
    description: |
      Shows the status of a KVCluster, diagnoses problems, previews and applies changes, reads and writes keys, and takes and
      restores backups. It reads the cluster's password from its Secret automatically.
    caveats: |
      The operator must be installed: https://github.com/ringkv/ringkv/blob/main/docs/operate/install.md

sboms:
  - artifacts: binary
    documents: ["{{ .Binary }}_{{ .Os }}_{{ .Arch }}.cdx.json"]
    cmd: cyclonedx-gomod
    args: [bin, -json, -std, -noserial, -notimestamp, -output, $document, $artifact]

# The checksums must cover the image and install.yaml, which hack/release writes afterwards.
checksum: {disable: true}
changelog: {disable: true}
release: {disable: true}
