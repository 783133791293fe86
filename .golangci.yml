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
            - "**/internal/nodehttp/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/api
            - github.com/ringkv/ringkv/internal/kv/recovery/retry
            - github.com/ringkv/ringkv/internal/nodehttp
            - github.com/ringkv/ringkv/internal/kv/cluster/ring
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: the public packages must stay small, because applications import them
        cluster:
          list-mode: lax
          files:
            - "**/internal/kv/cluster/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: the coordinator sees nodes only through the types of package cluster
        limits:
          list-mode: lax
          files:
            - "**/internal/kv/limits/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster/eviction
            - github.com/ringkv/ringkv/internal/kv/limits/budget
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: limits are arithmetic on sizes that their callers report
        storage:
          list-mode: lax
          files:
            - "**/internal/kv/storage/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster/eviction
            - github.com/ringkv/ringkv/internal/kv/cluster/ring
            - github.com/ringkv/ringkv/internal/kv/storage
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: storage knows no commands and no other nodes
        search:
          list-mode: lax
          files:
            - "**/internal/kv/search/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster/ring
            - github.com/ringkv/ringkv/internal/kv/search
            - github.com/ringkv/ringkv/internal/kv/storage
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: an index knows one store, and no commands or other nodes
        commands:
          list-mode: lax
          files:
            - "**/internal/kv/commands/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/commands
            - github.com/ringkv/ringkv/internal/kv/limits/budget
            - github.com/ringkv/ringkv/internal/kv/search/wire # and nothing else of search, since no index may decide how an entry applies
            - github.com/ringkv/ringkv/internal/kv/storage/bloom
            - github.com/ringkv/ringkv/internal/kv/storage/buffers
            - github.com/ringkv/ringkv/internal/kv/storage/document
            - github.com/ringkv/ringkv/internal/kv/storage/heapguard
            - github.com/ringkv/ringkv/internal/kv/storage/keyspace
            - github.com/ringkv/ringkv/internal/kv/storage/store
            - github.com/ringkv/ringkv/internal/kv/storage/unicode15
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: commands must be deterministic, so they see only the store
        replication:
          list-mode: lax
          files:
            - "**/internal/kv/replication/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/commands
            - github.com/ringkv/ringkv/internal/kv/limits
            - github.com/ringkv/ringkv/internal/kv/replication
            - github.com/ringkv/ringkv/internal/kv/storage
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: &above that layer is above this one, so declare an interface and connect it in package node or server
        recovery:
          list-mode: lax
          files:
            - "**/internal/kv/recovery/**"
            - "!**/backuptest/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/commands
            - github.com/ringkv/ringkv/internal/kv/recovery
            - github.com/ringkv/ringkv/internal/kv/replication/state
            - github.com/ringkv/ringkv/internal/kv/storage
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/
              desc: backups and standbys reach replicas only through the interfaces that the node implements
        node:
          list-mode: lax
          files:
            - "**/internal/kv/node/**"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/protocol
              desc: *above
        # Rules within a layer.
        types:
          list-mode: lax
          files:
            - "**/internal/kv/commands/{batch,command,legacy,lua,notify,operations,rdb,standbysteps,types,valuetype}/**"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/commands/types
              desc: &types command families are independent of each other and of the cluster map
            - {pkg: github.com/ringkv/ringkv/internal/kv/cluster$, desc: *types}
            - {pkg: github.com/ringkv/ringkv/internal/kv/commands/catalog, desc: *types}
        replica:
          list-mode: lax
          files:
            - "**/internal/kv/replication/{replica,state}/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/commands/batch
            - github.com/ringkv/ringkv/internal/kv/commands/command
            - github.com/ringkv/ringkv/internal/kv/commands/notify
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/commands
              desc: &replica a replica runs Raft, and knows no particular command, hook or network
            - {pkg: github.com/ringkv/ringkv/internal/kv/replication/leader, desc: *replica}
            - {pkg: github.com/ringkv/ringkv/internal/kv/replication/peer, desc: *replica}
            - {pkg: github.com/ringkv/ringkv/internal/kv/replication/transport, desc: *replica}
        servers:
          list-mode: lax
          files:
            - "**/internal/kv/protocol/**"
            - "!**/internal/kv/protocol/server/*.go"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/node/indexapi
            - github.com/ringkv/ringkv/internal/kv/node/topology
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/node
              desc: &servers a server declares an interface for what it needs, and package server connects it
            - {pkg: github.com/ringkv/ringkv/internal/kv/protocol/httpapi, desc: *servers}
            - {pkg: github.com/ringkv/ringkv/internal/kv/protocol/resp, desc: *servers}
            - {pkg: github.com/ringkv/ringkv/internal/kv/replication, desc: *servers}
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
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/indexes, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/merges, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/origin, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/primary, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/pubsub, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/role, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/tiering, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/txn$, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/usehints, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/users, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/walltime, desc: *services}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/watches, desc: *services}
        # Rules between the programs.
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
        control-plane:
          list-mode: lax
          files:
            - "**/cmd/manager/**"
            - "**/internal/{controller,console,ops}/**"
            - "**/internal/kv/protocol/admin/**"
            - "!$test"
          deny:
            - pkg: github.com/ringkv/ringkv/internal/kv/node
              desc: &control-plane the operator and the tools reach a node through its admin API
            - {pkg: github.com/ringkv/ringkv/internal/kv/replication/replica, desc: *control-plane}
            - {pkg: github.com/ringkv/ringkv/internal/kv/storage/store, desc: *control-plane}
            - {pkg: github.com/ringkv/ringkv/internal/kv/storage/wal, desc: *control-plane}
        health:
          list-mode: lax
          files:
            - "**/internal/health/**"
            - "!$test"
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/units
          deny:
            - pkg: github.com/ringkv/ringkv
              desc: &health the operator, kvctl and the nodes share the health model, so it depends on none of them
            - {pkg: k8s.io, desc: *health}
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
