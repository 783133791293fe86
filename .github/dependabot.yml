version: 2
updates:
  - package-ecosystem: gomod
    directory: /
    schedule: {interval: weekly}
    groups:
      dependencies: {patterns: ["*"]}
  - package-ecosystem: gomod
    directories: [/hack/release, /hack/tools/*, /test/alerts, /test/bench/etcd]
    schedule: {interval: monthly}
    allow:
      - dependency-type: all # go.mod marks the modules of tools as indirect
    groups:
      tools: {patterns: ["*"]}
  - package-ecosystem: npm
    directories: [/internal/console, /test/compat/js, /test/stores]
    schedule: {interval: monthly}
    groups:
      npm: {patterns: ["*"]}
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule: {interval: monthly}
    groups:
      actions: {patterns: ["*"]}
