// Package tracking implements the server side of Redis client-side caching: it sends invalidations to clients whose
// cached values have changed.
//
// A client may read through any node, while the leader of the key's partition may be elsewhere, move or fail. The
// client's node therefore follows the changes of every partition from which its clients have cached values. It keeps
// one long poll per partition at the current leader, which returns the names of the keys changed after a revision.
//
// # Guarantees
//
// While a client's connection is being served, no cached value is stale for longer than Bound: an acknowledged write is
// reported within that time, usually within milliseconds. Spurious invalidations are possible. Broken connections are
// the client's responsibility: it must flush its cache when it disconnects, and check periodically that the node still
// responds.
//
// # Correctness
//
//   - Revisions are part of a partition's replicated state, so they mean the same on every leader,
//     and the tracker can resume from its position after a leader change.
//   - A key is registered before its read is sent. The partition has reached the tracker's position
//     by then, and the read is linearizable, so it sees at least that revision. Every change that
//     the read missed therefore arrives later, and finds the key registered.
//   - A change that arrives during a read may be reported before the reply, which the client would
//     then cache. It is therefore reported again after the reply, unless the read saw it.
//   - Polls are linearizable too, so each reply proves that the tracker has seen every write that
//     was acknowledged before the poll was sent. If a partition's last such proof is too old, because
//     it has no leader, the network is partitioned or this process was paused, the clients with values
//     from it are told to flush their caches, and again for anything that they read meanwhile. The
//     same happens if the leader no longer has the changes that the tracker asks for.
package tracking

import "time"

// Bound is the maximum staleness of a cached value; see the package comment.
const Bound = time.Second

// MaxHold is how long a connection may delay an invalidation without exceeding Bound.
const MaxHold = 75 * time.Millisecond

const (
	// pollWait is how long a leader holds a poll if nothing changes; it may take 0.1 s longer. Two polls plus
	// pollInterval must stay well below syncTimeout.
	pollWait = 150 * time.Millisecond
	// pollInterval is the delay between a reply with changes and the next poll, which batches the changes of a busy
	// partition.
	pollInterval = 5 * time.Millisecond
	// syncTimeout is the maximum age of a partition's last successful poll, and checkInterval is how often that is
	// checked. Their sum plus MaxHold is below Bound.
	syncTimeout   = 800 * time.Millisecond
	checkInterval = 50 * time.Millisecond
	// sweepInterval is how often the entries of removed clients are deleted.
	sweepInterval = 5 * time.Second
	// DefaultKeys is the default limit on the number of tracked keys.
	DefaultKeys = 1_000_000
)
