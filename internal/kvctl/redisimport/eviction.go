package redisimport

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// evictionInterval is how often the nodes' counters are read, and evictionTimeout how long a node may take to answer.
	evictionInterval = time.Second
	evictionTimeout  = 3 * time.Second
	// evictionDelay is the time that an eviction gets to follow the write that has caused it.
	evictionDelay = 200 * time.Millisecond
)

// ErrEvicted means that imported keys may be missing, because the cluster has evicted keys.
var ErrEvicted = errors.New("imported keys may be missing")

var errRestoredEvicted = errors.New("restored keys may be missing")

// Evictions counts the keys that a cluster evicts during an import. Each node counts only its own evictions, and starts again from zero
// after a restart or CONFIG RESETSTAT.
type Evictions struct {
	// Restoring makes the errors refer to a restore instead.
	Restoring bool

	allowed  bool
	canEvict bool // see Destination
	nodes    []*evictingNode
	count    atomic.Int64

	stop    context.CancelFunc
	polling sync.WaitGroup
}

// evictingNode is what is known about the counter of one node.
type evictingNode struct {
	link    *nodeLink
	polled  bool
	runID   string // empty until the node has answered
	evicted int64
	// silent is set if the last poll failed, and gap if evictions may have gone uncounted before.
	silent, gap bool
}

// WatchEvictions counts evictions from now until Close is called. If allowed is set, they are no error.
func WatchEvictions(ctx context.Context, to *Destination, allowed bool) *Evictions {
	e := &Evictions{allowed: allowed, canEvict: to.CanEvict}
	for _, address := range to.Nodes {
		e.nodes = append(e.nodes, &evictingNode{link: newNodeLink(&Destination{Options: to.Options, Nodes: []string{address}})})
	}
	e.poll(ctx)
	ctx, e.stop = context.WithCancel(ctx)
	e.polling.Go(func() {
		for tasks.Sleep(ctx, evictionInterval) == nil {
			e.poll(ctx)
		}
	})
	return e
}

func (e *Evictions) poll(ctx context.Context) {
	var all sync.WaitGroup
	for _, n := range e.nodes {
		all.Go(func() { e.count.Add(n.update(n.info(ctx, 0, "server", "stats"))) })
	}
	all.Wait()
}

// info returns sections of INFO in a database, or nil if the node does not answer.
func (n *evictingNode) info(ctx context.Context, db int, sections ...any) serverInfo {
	ctx, cancel := context.WithTimeout(ctx, evictionTimeout)
	defer cancel()
	var p pipeline
	p.use(db)
	at := p.count
	p.add(makeArgs(append([]any{"INFO"}, sections...)...))
	p.use(0)
	for range 2 { // the node may have closed an idle connection
		if replies, err := n.link.exchange(ctx, p.encoded, p.count); err == nil {
			return parseInfo(replies[at].Text)
		}
	}
	return nil
}

// update returns the number of keys that the node has evicted since its previous answer.
func (n *evictingNode) update(info serverInfo) (added int64) {
	first := !n.polled
	if n.polled, n.silent = true, info == nil; n.silent {
		return 0
	}
	runID, evicted := info["run_id"], parseInt([]byte(info["evicted_keys"]))
	switch {
	case n.runID == "":
		n.gap = !first
	case runID != n.runID || evicted < n.evicted:
		added, n.gap = evicted, true
	default:
		added = evicted - n.evicted
	}
	n.runID, n.evicted = runID, evicted
	return added
}

// Count returns the number of evictions seen so far.
func (e *Evictions) Count() int64 { return e.count.Load() }

// Err returns an error if evictions were seen and are not allowed.
func (e *Evictions) Err() error {
	if e.allowed || e.Count() == 0 {
		return nil
	}
	operation, consequence := e.wording()
	return fmt.Errorf("the cluster evicted %s during the %s, so %w: give it more memory and run the command again, "+
		"or pass --allow-eviction to accept this", units.Plural(e.Count(), "key"), operation, consequence)
}

func (e *Evictions) wording() (operation string, consequence error) {
	if e.Restoring {
		return "restore", errRestoredEvicted
	}
	return "import", ErrEvicted
}

// Finish stops counting after the last write. It is like Err, but also fails if evictions may have gone uncounted.
func (e *Evictions) Finish(ctx context.Context) error {
	e.stop()
	e.polling.Wait()
	_ = tasks.Sleep(ctx, evictionDelay)
	if e.poll(ctx); ctx.Err() != nil {
		return ctx.Err()
	}
	if err := e.Err(); err != nil || e.allowed {
		return err
	}
	for _, n := range e.nodes {
		if (n.silent || n.gap) && (e.canEvict || e.hasPolicy(ctx)) {
			_, consequence := e.wording()
			return fmt.Errorf("the cluster has an eviction policy, and node %s restarted or did not report its evictions, so %w: "+
				"run the command again as a user with +info, or pass --allow-eviction to accept this", n.link.to.Nodes[0], consequence)
		}
	}
	return nil
}

// hasPolicy reports whether a node says that any database has an eviction policy.
func (e *Evictions) hasPolicy(ctx context.Context) bool {
	for _, n := range e.nodes {
		for db := 0; db < ring.Databases && !n.silent; db++ {
			policy := n.info(ctx, db, "memory")["maxmemory_policy"]
			if policy == "" {
				break
			} else if policy != "noeviction" {
				return true
			}
		}
	}
	return false
}

// Close stops counting.
func (e *Evictions) Close() {
	e.stop()
	e.polling.Wait()
	for _, n := range e.nodes {
		n.link.close()
	}
}
