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
      # Allowed import directions. Each rule covers a directory and denies every package of this module that it does not
      # list, so a new package must be added here before others can import it. (In lax mode the longer prefix wins.)
      rules:
        api:
          list-mode: lax
          files: ["**/api/**"]
          allow: [github.com/ringkv/ringkv/api]
          deny: &ours
            - pkg: github.com/ringkv/ringkv
              desc: this import is not allowed here; see the rules in .golangci.yml
        formats:
          list-mode: lax
          files: ["**/internal/kv/formats/**"]
          deny: *ours
        vfs:
          list-mode: lax
          files: ["**/internal/kv/vfs/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/vfs]
          deny: *ours
        ring:
          list-mode: lax
          files: ["**/internal/kv/ring/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/test/seeds
          deny: *ours
        eviction:
          list-mode: lax
          files: ["**/internal/kv/eviction/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/ring]
          deny: *ours
        wal:
          list-mode: lax
          files: ["**/internal/kv/wal/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/wal
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/test/long
            - github.com/ringkv/ringkv/test/seeds
          deny: *ours
        values:
          list-mode: lax
          files: ["**/internal/kv/values/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/values, github.com/ringkv/ringkv/internal/kv/vfs]
          deny: *ours
        store:
          list-mode: lax
          files: ["**/internal/kv/store/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/tree
            - github.com/ringkv/ringkv/internal/kv/values
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/wyhash
            - github.com/ringkv/ringkv/test/long
          deny: *ours
        tree:
          list-mode: lax
          files: ["**/internal/kv/tree/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/tree
            - github.com/ringkv/ringkv/internal/kv/wyhash
            - github.com/ringkv/ringkv/test/long
          deny: *ours
        keyspace:
          list-mode: lax
          files: ["**/internal/kv/keyspace/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/tree
            - github.com/ringkv/ringkv/internal/kv/vfs/golden
            - github.com/ringkv/ringkv/test/long
          deny: *ours
        cluster:
          list-mode: lax
          files: ["**/internal/kv/cluster/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/vfs
          deny: *ours
        budget:
          list-mode: lax
          files: ["**/internal/kv/budget/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/budget]
          deny: *ours
        command:
          list-mode: lax
          files: ["**/internal/kv/command/**", "!$test"] # its tests look at all commands
          allow:
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/budget
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/notify # a workspace captures events
            - github.com/ringkv/ringkv/internal/kv/valuetype # a workspace filters SCAN by type
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/formats
          deny: *ours
        lua:
          list-mode: lax
          files: ["**/internal/kv/lua/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/lua
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/test/redistest
            - github.com/ringkv/ringkv/test/long
          deny: *ours
        types:
          list-mode: lax
          # Only the blocking and sorting commands may import other types.
          files: ["**/internal/kv/types/**", "**/internal/kv/operations/**", "!**/types/waiting/**", "!**/types/sorting/**", "!$test"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/lua
            - github.com/ringkv/ringkv/internal/kv/rdb # DUMP and RESTORE
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/valuetype
          deny: *ours
        valuetype:
          list-mode: lax
          files: ["**/internal/kv/valuetype/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/rdb
            - github.com/ringkv/ringkv/internal/kv/store
          deny: *ours
        rdb:
          list-mode: lax
          files: ["**/internal/kv/rdb/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/test/need
          deny: *ours
        catalog:
          list-mode: lax
          files: ["**/internal/kv/catalog/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/catalog
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/operations
            - github.com/ringkv/ringkv/internal/kv/store # its helpers for tests make one
            - github.com/ringkv/ringkv/internal/kv/types
            - github.com/ringkv/ringkv/internal/kv/standby/steps
          deny: *ours
        access:
          list-mode: lax
          files: ["**/internal/kv/access/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/catalog
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/test/seeds
          deny: *ours
        bucket:
          list-mode: lax
          files: ["**/internal/kv/bucket/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/bucket]
          deny: *ours
        backup:
          list-mode: lax
          files: ["**/internal/kv/backup/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/kv/backup
            - github.com/ringkv/ringkv/internal/kv/bucket
            - github.com/ringkv/ringkv/internal/kv/catalog # the archived log has commands
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/state
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/vfs/golden
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/test/seeds
          deny: *ours
        changefeed:
          list-mode: lax
          files: ["**/internal/kv/changefeed/**", "!$test"] # its tests run clusters
          allow:
            - github.com/ringkv/ringkv/internal/kv/backup
            - github.com/ringkv/ringkv/internal/kv/bucket
            - github.com/ringkv/ringkv/internal/kv/catalog
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/operations
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/standby
            - github.com/ringkv/ringkv/internal/kv/state
            - github.com/ringkv/ringkv/internal/kv/store
          deny: *ours
        standby:
          list-mode: lax
          files: ["**/internal/kv/standby/*.go", "!$test"] # its tests run clusters
          allow:
            - github.com/ringkv/ringkv/internal/kv/backup
            - github.com/ringkv/ringkv/internal/kv/bucket
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/standby/steps
            - github.com/ringkv/ringkv/internal/kv/store
          deny: *ours
        standby-steps:
          list-mode: lax
          files: ["**/internal/kv/standby/steps/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/store
          deny: *ours
        notify:
          list-mode: lax
          files: ["**/internal/kv/notify/**", "!$test"] # its tests execute all commands
          allow:
            - github.com/ringkv/ringkv/internal/kv/notify
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/keyspace
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/valuetype
          deny: *ours
        tracking:
          list-mode: lax
          files: ["**/internal/kv/tracking/**", "!$test"] # its tests have a partition
          allow:
            - github.com/ringkv/ringkv/internal/kv/tracking
            - github.com/ringkv/ringkv/internal/kv/budget
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/operations
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
          deny: *ours
        capacity:
          list-mode: lax
          files: ["**/internal/kv/capacity/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/capacity]
          deny: *ours
        state:
          list-mode: lax
          files: ["**/internal/kv/state/**", "!$test"] # only its tests import the command table
          allow:
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/notify
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
          deny: *ours
        replica:
          list-mode: lax
          files: ["**/internal/kv/replica/*.go", "!$test"] # Raft only: it knows no commands, value types or hooks
          allow:
            - github.com/ringkv/ringkv/internal/kv/capacity
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/state
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/wal
            - github.com/ringkv/ringkv/internal/kv/formats
          deny: *ours
        leader:
          list-mode: lax
          files: ["**/internal/kv/leader/*.go", "!$test"]
          allow: [github.com/ringkv/ringkv/internal/kv/leader, github.com/ringkv/ringkv/internal/kv/replica]
          deny: *ours
        leader-hooks:
          list-mode: lax
          files: ["**/internal/kv/leader/*/*.go", "!$test"] # a hook declares an interface for what it needs from another
          allow:
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/types/keys # the command that evicts
            - github.com/ringkv/ringkv/internal/kv/capacity
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/keyspace # expired hash fields
            - github.com/ringkv/ringkv/internal/kv/replica
            - github.com/ringkv/ringkv/internal/kv/state
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/types/streams # blocked consumer groups
          deny: *ours
        transport:
          list-mode: lax
          files: ["**/internal/kv/transport/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/transport
            - github.com/ringkv/ringkv/internal/pki
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/test/long
            - github.com/ringkv/ringkv/test/ports
            - github.com/ringkv/ringkv/test/seeds
          deny: *ours
        peer:
          list-mode: lax
          files: ["**/internal/kv/peer/**"]
          allow: [github.com/ringkv/ringkv/internal/kv/cluster, github.com/ringkv/ringkv/internal/kv/transport]
          deny: *ours
        node:
          list-mode: lax
          files: ["**/internal/kv/node/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/types/keys # its golden volume has an eviction
            - github.com/ringkv/ringkv/internal/kv/values
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/peer
            - github.com/ringkv/ringkv/internal/kv/node
            - github.com/ringkv/ringkv/internal/kv/topology
            - github.com/ringkv/ringkv/internal/kv/capacity
            - github.com/ringkv/ringkv/internal/kv/budget
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/kv/backup
            - github.com/ringkv/ringkv/internal/kv/bucket
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/catalog
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/operations
            - github.com/ringkv/ringkv/internal/kv/leader
            - github.com/ringkv/ringkv/internal/kv/replica
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/state
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/transport
            - github.com/ringkv/ringkv/internal/kv/types/streams
            - github.com/ringkv/ringkv/internal/kv/types/scripts
            - github.com/ringkv/ringkv/internal/prefixes
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/wal
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/test/long
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/standby
            - github.com/ringkv/ringkv/test/measure
          deny: *ours
        node-services:
          list-mode: lax
          files: ["**/internal/kv/node/*/*.go", "!$test"]
          deny:
            - {pkg: github.com/ringkv/ringkv/internal/kv/node$, desc: &narrow "a service declares an interface for what it needs"}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/backups, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/blocking, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/merges, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/primary, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/pubsub, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/role, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/tiering, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/txn, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/usehints, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/users, desc: *narrow}
            - {pkg: github.com/ringkv/ringkv/internal/kv/node/watches, desc: *narrow}
        servers:
          list-mode: lax
          files: ["**/internal/kv/httpapi/*.go", "**/internal/kv/resp/*.go", "!$test"]
          deny:
            - {pkg: github.com/ringkv/ringkv/internal/kv/node, desc: a server reaches the node through its Backend interface}
        sentinel:
          list-mode: lax
          files: ["**/internal/kv/sentinel/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/topology
          deny: *ours
        topology:
          list-mode: lax
          files: ["**/internal/kv/topology/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/ring
          deny: *ours
        resp:
          list-mode: lax
          files: ["**/internal/kv/resp/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/sentinel
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/kv/resp
            - github.com/ringkv/ringkv/internal/kv/budget
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/catalog
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/operations
            - github.com/ringkv/ringkv/internal/kv/topology
            - github.com/ringkv/ringkv/internal/kv/notify
            - github.com/ringkv/ringkv/internal/kv/tracking
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store # its tests serve a single store
            - github.com/ringkv/ringkv/internal/kv/types/scripts
            - github.com/ringkv/ringkv/internal/kv/types/hyperloglog
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/respclient
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/test/redisdiff
            - github.com/ringkv/ringkv/test/redistest
            - github.com/ringkv/ringkv/test/long
            - github.com/ringkv/ringkv/test/seeds
            - github.com/ringkv/ringkv/test/measure
          deny: *ours
        server:
          list-mode: lax
          files: ["**/internal/kv/server/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/internal/version
            - github.com/ringkv/ringkv/api/kv # tests
            - github.com/ringkv/ringkv/internal/respclient # tests
            - github.com/ringkv/ringkv/client # tests
            - github.com/ringkv/ringkv/test/long # tests
          deny: *ours
        nodetest:
          list-mode: lax
          files: ["**/internal/kv/nodetest/**"]
          allow: [github.com/ringkv/ringkv/internal/kv, github.com/ringkv/ringkv/internal/tcp, github.com/ringkv/ringkv/test/ports]
          deny: *ours
        admin:
          list-mode: lax
          files: ["**/internal/kv/admin/**", "!$test"] # the operator imports it, so it must not depend on node or wal
          allow:
            - github.com/ringkv/ringkv/internal/kv/backup # snapshot calls between nodes
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/pki
          deny: *ours
        httpapi:
          list-mode: lax
          files: ["**/internal/kv/httpapi/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/topology
            - github.com/ringkv/ringkv/internal/kv/httpapi
            - github.com/ringkv/ringkv/internal/prefixes
            - github.com/ringkv/ringkv/internal/kv/admin
            - github.com/ringkv/ringkv/internal/kv/budget
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/kv/backup # its test cluster runs backup managers
            - github.com/ringkv/ringkv/internal/kv/bucket
            - github.com/ringkv/ringkv/api/kv
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/catalog
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/operations
            - github.com/ringkv/ringkv/internal/kv/node
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store # a fuzz test serves a single store
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/valuetype
            - github.com/ringkv/ringkv/internal/kv/standby
          deny: *ours
        coordinator:
          list-mode: lax
          files: ["**/internal/kv/coordinator/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/test/long
            - github.com/ringkv/ringkv/test/seeds
          deny: *ours
        controller:
          list-mode: lax
          files: ["**/internal/controller/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kv/eviction
            - github.com/ringkv/ringkv/internal/controller
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/certificate
            - github.com/ringkv/ringkv/internal/pki
            - github.com/ringkv/ringkv/api
            - github.com/ringkv/ringkv/internal/kv/access # the rules of a KVUser
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/test/seeds
            - github.com/ringkv/ringkv/test/long
          deny: *ours
        reconcilers: # one package per resource kind; only package controller connects them
          list-mode: lax
          files: ["**/internal/controller/*/**"]
          deny:
            - {pkg: github.com/ringkv/ringkv/internal/controller/kvcluster, desc: declare an interface and connect it in controller.Setup}
            - {pkg: github.com/ringkv/ringkv/internal/controller/kvuser, desc: declare an interface and connect it in controller.Setup}
            - {pkg: github.com/ringkv/ringkv/internal/controller/kvbackup, desc: declare an interface and connect it in controller.Setup}
        manager:
          list-mode: lax
          files: ["**/cmd/manager/**"]
          allow:
            - github.com/ringkv/ringkv/api
            - github.com/ringkv/ringkv/internal/controller
            - github.com/ringkv/ringkv/internal/kv/admin
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/pki
            - github.com/ringkv/ringkv/internal/version
          deny: *ours
        pki:
          list-mode: lax
          files: ["**/internal/pki/**", "**/internal/certificate/**"]
          allow:
            - github.com/ringkv/ringkv/internal/pki
            - github.com/ringkv/ringkv/internal/certificate
          deny: *ours
        load:
          list-mode: lax
          files: ["**/internal/kvctl/load/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/load
            - github.com/ringkv/ringkv/internal/respclient
            - github.com/ringkv/ringkv/test/ports
            - github.com/ringkv/ringkv/test/seeds
            - github.com/ringkv/ringkv/test/measure
          deny: *ours
        respclient:
          list-mode: lax
          files: ["**/internal/respclient/**"]
          allow: [github.com/ringkv/ringkv/internal/respclient]
          deny: *ours
        respcluster:
          list-mode: lax
          files: ["**/internal/kvctl/respcluster/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/respcluster
            - github.com/ringkv/ringkv/internal/respclient
            - github.com/ringkv/ringkv/internal/kv/ring
          deny: *ours
        dumpfile:
          list-mode: lax
          files: ["**/internal/kvctl/dumpfile/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/escape
            - github.com/ringkv/ringkv/internal/kv/keyspace # a stream is built in memory
            - github.com/ringkv/ringkv/internal/kv/rdb
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/httpapi # the JSON of the HTTP API
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/internal/kv/valuetype
            - github.com/ringkv/ringkv/internal/kv/vfs/golden
          deny: *ours
        redisimport:
          list-mode: lax
          files: ["**/internal/kvctl/redisimport/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/redisimport
            - github.com/ringkv/ringkv/internal/respclient
            - github.com/ringkv/ringkv/internal/kvctl/respcluster
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/internal/kv/catalog # an append-only file is executed
            - github.com/ringkv/ringkv/internal/kv/command
            - github.com/ringkv/ringkv/internal/kv/keyspace # stream IDs
            - github.com/ringkv/ringkv/internal/kv/types/scripts # scripts and libraries in such a file
            - github.com/ringkv/ringkv/internal/kv/rdb
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/store
            - github.com/ringkv/ringkv/test/need
            - github.com/ringkv/ringkv/internal/kv/formats
            - github.com/ringkv/ringkv/internal/kv/valuetype
            - github.com/ringkv/ringkv/test/redistest
            - github.com/ringkv/ringkv/internal/kv/types/streams # XADD IDMP as Redis logs it
          deny: *ours
        target:
          list-mode: lax
          files: ["**/internal/ops/target/**"]
          allow:
            - github.com/ringkv/ringkv/internal/ops/target
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/internal/kvctl/localcluster
            - github.com/ringkv/ringkv/internal/pki
            - github.com/ringkv/ringkv/internal/kv/access
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/admin
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/respclient
            - github.com/ringkv/ringkv/internal/controller/objects
            - github.com/ringkv/ringkv/api
          deny: *ours
        escape:
          list-mode: lax
          files: ["**/internal/kvctl/escape/**"]
          allow: [github.com/ringkv/ringkv/internal/kvctl/escape]
          deny: *ours
        prefixes:
          list-mode: lax
          files: ["**/internal/prefixes/**"]
          allow:
            - github.com/ringkv/ringkv/internal/prefixes
          deny: *ours
        units:
          list-mode: lax
          files: ["**/internal/units/**"]
          allow:
            - github.com/ringkv/ringkv/internal/units
          deny: *ours
        shell:
          list-mode: lax
          files: ["**/internal/kvctl/shell/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/shell
          deny: *ours
        doctor:
          list-mode: lax
          files: ["**/internal/ops/doctor/**"]
          allow:
            - github.com/ringkv/ringkv/internal/ops/doctor
            - github.com/ringkv/ringkv/internal/ops/target
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/units
          deny: *ours
        console:
          list-mode: lax
          files: ["**/internal/console/**", "!$test"]
          allow:
            - github.com/ringkv/ringkv/internal/console
            - github.com/ringkv/ringkv/internal/ops/doctor
            - github.com/ringkv/ringkv/internal/ops/forecast
            - github.com/ringkv/ringkv/internal/ops/ringview
            - github.com/ringkv/ringkv/internal/ops/target
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/units
          deny: *ours
        keytrace:
          list-mode: lax
          files: ["**/internal/kvctl/keytrace/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/keytrace
            - github.com/ringkv/ringkv/internal/ops/target
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/respclient
          deny: *ours
        forecast:
          list-mode: lax
          files: ["**/internal/ops/forecast/**"]
          allow:
            - github.com/ringkv/ringkv/internal/ops/forecast
            - github.com/ringkv/ringkv/internal/ops/target
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/vfs
          deny: *ours
        ringview:
          list-mode: lax
          files: ["**/internal/ops/ringview/**"]
          allow:
            - github.com/ringkv/ringkv/internal/ops/ringview
            - github.com/ringkv/ringkv/internal/ops/target
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/units
          deny: *ours
        bench:
          list-mode: lax
          files: ["**/internal/kvctl/bench/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/bench
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/respclient
            - github.com/ringkv/ringkv/internal/kvctl/respcluster
            - github.com/ringkv/ringkv/internal/kvctl/svg
            - github.com/ringkv/ringkv/internal/units
            - github.com/ringkv/ringkv/test/measure
          deny: *ours
        svg:
          list-mode: lax
          files: ["**/internal/kvctl/svg/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/svg
          deny: *ours
        nodemetrics:
          list-mode: lax
          files: ["**/internal/kvctl/nodemetrics/**"]
          allow:
            - github.com/ringkv/ringkv/internal/kvctl/nodemetrics
            - github.com/ringkv/ringkv/internal/respclient
          deny: *ours
        localcluster:
          list-mode: lax
          files: ["**/internal/kvctl/localcluster/**"]
          allow:
            - github.com/ringkv/ringkv/internal/tcp
            - github.com/ringkv/ringkv/internal/kvctl/localcluster
            - github.com/ringkv/ringkv/internal/pki
            - github.com/ringkv/ringkv/internal/kv/cluster
            - github.com/ringkv/ringkv/internal/kv/coordinator
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/admin
            - github.com/ringkv/ringkv/internal/kv/vfs
            - github.com/ringkv/ringkv/internal/kv/httpapi # its tests serve the health checks
            - github.com/ringkv/ringkv/test/binaries # localtest
          deny: *ours
        client:
          list-mode: lax
          files: ["**/client/*.go", "!$test"]
          allow:
            - github.com/ringkv/ringkv/client
            - github.com/ringkv/ringkv/api/kv
            - github.com/ringkv/ringkv/internal/kv/ring
            - github.com/ringkv/ringkv/internal/kv/formats
          deny: *ours
        data-path-without-kubernetes:
          list-mode: lax
          files: ["**/internal/kv/**", "**/internal/kvnode/*.go", "**/cmd/kvnode/*.go"]
          deny:
            - pkg: k8s.io
              desc: a node knows nothing of Kubernetes
            - pkg: sigs.k8s.io
              desc: a node knows nothing of Kubernetes

formatters:
  enable:
    - gofmt
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
