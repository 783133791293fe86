// Package exposure starts ringkv in every documented way outside Kubernetes, each process in a network namespace of its own. From
// another namespace, it then tries every listening port and every route without credentials. The tests need Linux and root.
package exposure
