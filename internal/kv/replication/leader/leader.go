// Package leader assembles the components that run on a partition's leader. Each is a replica.Hook in a package of its
// own, with its own state.
package leader

import (
	"github.com/ringkv/ringkv/internal/kv/replication/leader/dedup"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/expiry"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/layout"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/lockqueue"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/waiters"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// Hooks creates the components of one replica, for replica.Options.Hooks.
//
// The lock queue must precede the waiters. They add blocked commands after the writes that unblock them, so they need the
// final list of writes, and they ask the lock queue whether each command may run. The lock queue asks them in turn whether a write
// must wait for a reserved key. The layout guard sees only the writes that the lock queue lets pass.
func Hooks(l *replica.Leader) replica.Hooks {
	retries := dedup.New(l)
	locks := lockqueue.New(l)
	guard := layout.New(l)
	blocked := waiters.New(l, locks, guard, retries)
	locks.Attach(blocked)
	return replica.Hooks{
		All:     []replica.Hook{retries, locks, guard, blocked, expiry.New(l)},
		Retries: retries,
		Locks:   locks,
		Waiters: blocked,
	}
}
