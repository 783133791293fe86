version: "2"

run:
  timeout: 25m # only ends a hang

linters:
  default: none
  enable:
    - bodyclose
    - depguard
    - errcheck
    - errorlint
    - govet
    - ineffassign
    - lll
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unused
  exclusions:
    generated: strict
    presets:
      - std-error-handling
    rules:
      - linters: [lll] # markers for controller-gen cannot be wrapped
        source: '^\s*// \+'
      - linters: [lll] # nor can JSON and binary fixtures, without hiding their structure
        path: _test\.go$
        source: '`|\\x[0-9a-f]{2}|x{14}'
  settings:
    lll:
      line-length: 140
    errcheck:
      exclude-functions: # these keep the first error for Flush, which returns it
        - (*bufio.Writer).Write
        - (*bufio.Writer).WriteByte
        - (*bufio.Writer).WriteString
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck: # the default, less two rewrites that are a matter of taste
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: context-as-argument
        - name: error-naming
        - name: error-return
        - name: indent-error-flow
        - name: receiver-naming
        - name: superfluous-else
        - name: unexported-return
        - name: unreachable-code
    depguard:
      # The layers, from the bottom up. Tests may import anything. Of an allowed and a denied prefix, the longer one applies.
      rules:
        public:
          list-mode: lax
          files:
            - "**/api/**"
            - "**/client/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/api
            - github.com/ringkv/ringkv/internal/kv/ring
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: the public packages must stay small, because applications import them
        storage:
          list-mode: lax
          files:
            - "**/internal/kv/{budget,bucket,capacity,eviction,formats,keyspace,retry,ring,spool,store,tasks,tree,values,vfs,wal,wyhash}/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/retry
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/spool
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/tree
            - github.com/ringkv/ringkv/internal/kv/values
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/wyhash
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: storage knows no commands and no cluster
        commands:
          list-mode: lax
          files:
            - "**/internal/kv/{command,lua,notify,operations,rdb,standby/steps,state,types,valuetype}/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/budget
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/lua
            - github.com/ringkv/ringkv/internal/kv/notify
            - github.com/ringkv/ringkv/internal/kv/rdb
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/valuetype
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: commands must be deterministic and independent of each other, so they see only the store
        replica:
          list-mode: lax
          files:
            - "**/internal/kv/replica/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/capacity
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/spool
            - github.com/ringkv/ringkv/internal/kv/state
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/wal
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: a replica runs Raft, and knows no particular command or hook
        components:
          list-mode: lax
          files:
            - "**/internal/kv/**"
            - "!**/internal/kv/{node,leader,server}/*.go"
            - "!**/internal/kv/node/*/*.go"
            - "!**/internal/kv/nodetest/**"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/node
              desc: &components declare an interface for what you need, and connect it in package node, leader or server
            - {pkg: github.com/ringkv/ringkv/internal/kv/leader, desc: *components}
            - {pkg: github.com/ringkv/ringkv/internal/kv/resp, desc: *components}
            - {pkg: github.com/ringkv/ringkv/internal/kv/httpapi, desc: *components}
            - {pkg: github.com/ringkv/ringkv/internal/kv/server, desc: *components}
        services:
          list-mode: lax
          files:
            - "**/internal/kv/node/*/*.go"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/node$
              desc: &services a service declares an interface for what it needs from the node and from other services
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/backups, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/blocking, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/discovery, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/merges, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/origin, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/primary, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/pubsub, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/role, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/tiering, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/txn, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/usehints, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/users, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/walltime, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/watches, desc: *services}
        data-plane:
          list-mode: lax
          files:
            - "**/internal/kv/**"
            - "**/internal/kvnode/**"
            - "**/cmd/kvnode/**"
            - "!$test"
          deny:
            - pkg: k8s.io
              desc: &data-plane a node does not depend on Kubernetes or on the tools that manage it
            - {pkg: sigs.k8s.io, desc: *data-plane}
            - {pkg: github.com/ringkv/ringkv/internal/controller, desc: *data-plane}
            - {pkg: github.com/ringkv/ringkv/internal/kvctl, desc: *data-plane}
        coordinator:
          list-mode: lax
          files:
            - "**/internal/kv/{cluster,coordinator}/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/units
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: the coordinator sees nodes only through the types of package cluster
        control-plane:
          list-mode: lax
          files:
            - "**/cmd/manager/**"
            - "**/internal/{controller,console,ops}/**"
            - "**/internal/kv/admin/**"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/node
              desc: &control-plane the operator and the tools reach a node through its admin API
            - {pkg: github.com/ringkv/ringkv/internal/kv/replica, desc: *control-plane}
            - {pkg: github.com/ringkv/ringkv/internal/kv/store, desc: *control-plane}
            - {pkg: github.com/ringkv/ringkv/internal/kv/wal, desc: *control-plane}
        reconcilers:
          list-mode: lax
          files:
            - "**/internal/controller/*/**"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/controller/kvcluster
              desc: &reconcilers declare an interface, and connect it in controller.Setup
            - {pkg: github.com/ringkv/ringkv/internal/controller/kvuser, desc: *reconcilers}
            - {pkg: github.com/ringkv/ringkv/internal/controller/kvbackup, desc: *reconcilers}

formatters:
  enable:
    - gofmt
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
