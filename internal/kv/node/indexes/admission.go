package indexes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
)

// admitRequest is the name of the peer request RINGKV.ADMITINDEX definition [kept ...]. It names a new definition, and all those that
// its database will have. Its reply is an outcome without parts.
const admitRequest = "RINGKV.ADMITINDEX"

const (
	// admitTimeout is how long a node may take for its estimate.
	admitTimeout = 3 * time.Second
	// A node first takes a quick sample, whose estimate tends to be too high. It takes the thorough one only if that does not fit.
	quickSample, thoroughSample = 256 << 10, 4 << 20
	// A sample needs sampleOverhead times its size, and may take 1/sampleShare of the memory limit for that.
	sampleOverhead, sampleShare = 4, 8
)

// admission refuses a new index that a node has no memory for. Building it would evict every key that can be evicted, and then stop
// writes until it is given up. The estimate can be wrong, so the workers still supervise every build.
type admission struct {
	config *Config
	local  *localIndexes
	peers  *peerCalls
}

// checkChange returns an error if an index that is new in a catalog does not fit.
func (a *admission) checkChange(old, edited schema.Catalog) error {
	var kept [][]byte
	for _, d := range edited.Indexes() {
		kept = append(kept, []byte(d.Encoded()))
	}
	for _, d := range edited.Indexes() {
		if was := old.Lookup(d.Name); was == nil || was.Encoded() != d.Encoded() {
			if err := a.checkNodes(d, kept); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkNodes asks all nodes. One that does not answer has no objection.
func (a *admission) checkNodes(d *schema.Definition, kept [][]byte) error {
	nodes := slices.DeleteFunc(slices.Clone(a.config.Mux.Peers()), func(id cluster.NodeID) bool { return !a.config.Mux.Linked(id) })
	calls, args := make([]peerCall, len(nodes)), append([][]byte{[]byte(admitRequest), []byte(d.Encoded())}, kept...)
	for i, node := range nodes {
		calls[i].deadline = a.deadline()
		a.peers.start(node, args, &calls[i])
	}
	refusal := a.checkLocal(d, kept)
	for i := range calls {
		if _, err := a.peers.await(&calls[i]); !errors.Is(err, errRetry) {
			refusal = cmp.Or(refusal, err)
		}
	}
	return refusal
}

func (a *admission) deadline() int64 {
	return a.config.Runtime.Clock.Monotonic() + admitTimeout.Nanoseconds()
}

// handle is the peer.Handler of admitRequest.
func (a *admission) handle(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) < 2 {
		return false
	}
	a.config.Runtime.Background(func() {
		d, err := schema.Decode(req.Args[1])
		if err == nil {
			err = a.checkLocal(d, req.Args[2:])
		}
		a.config.reply(from, req.ID, nil, err)
	})
	return true
}

// checkLocal returns an error if the best estimate that this node can make in time exceeds its room.
func (a *admission) checkLocal(d *schema.Definition, kept [][]byte) error {
	status, err := a.config.Status(context.Background())
	if err != nil || status.MemoryLimit == 0 {
		return err
	}
	t := newTask(a.config, budget.Forwarded, a.deadline(), nil)
	defer t.end()
	room, needs := a.room(status, d.Database, kept), int64(0)
	for _, size := range []int{quickSample, thoroughSample} {
		estimate, ok := a.estimate(t, d, min(size, int(status.MemoryLimit/sampleShare/sampleOverhead)))
		if ok {
			needs = estimate
		}
		if needs <= room {
			return nil
		}
	}
	return fmt.Errorf("OOM the index would need about %s on node %s, which has room for %s: add memory, or index fewer keys or fields",
		units.Bytes(uint64(needs)), status.Name, units.Bytes(uint64(room)))
}

// room returns the memory that is free, or that eviction, tiering and the end of a database's other indexes can free.
func (a *admission) room(status *cluster.NodeStatus, database int, kept [][]byte) int64 {
	isKept := map[string]bool{}
	for _, definition := range kept {
		isKept[string(definition)] = true
	}
	room := int64(status.MemoryLimit) - int64(status.MemoryRetained())
	for _, x := range a.local.all() {
		if x.definition.Database == database && !isKept[x.definition.Encoded()] {
			room += x.Memory().Live
		}
	}
	return max(room, 0)
}

// estimate returns the memory that an index would add, or false if the task lacks the time or the memory for the sample. Keys that can
// be evicted do not count, because their part of the index goes with them.
func (a *admission) estimate(t *task, d *schema.Definition, sampleBytes int) (bytes int64, ok bool) {
	stores := a.storesLacking(d)
	sampling := index.Sampling{
		Definition: d, Bytes: sampleBytes / max(len(stores), 1), Interrupt: t.check,
		Counts: func(st *store.Store, it store.Item) bool {
			return !st.Evictor.Policies()[d.Database].Allows(it.ExpireAt)
		},
	}
	err := t.reserve(int64(sampleOverhead * sampling.Bytes))
	for i := 0; i < len(stores) && err == nil; i++ {
		var part int64
		part, err = sampling.Estimate(stores[i])
		bytes += part
	}
	return bytes, err == nil
}

// storesLacking returns the stores that have keys of an index's database. It leaves out those that still have the index after a drop.
func (a *admission) storesLacking(d *schema.Definition) (stores []*state.Store) {
	for _, r := range a.config.Replicas.All() {
		shared, hasKeys := r.State(), false
		shared.View(func(st *store.Store) { hasKeys = st.Database(d.Database).Keys > 0 })
		if x := a.local.find(shared, []byte(d.Encoded())); hasKeys && (x == nil || x.build.shortage.Load() != nil) {
			stores = append(stores, shared)
		}
	}
	return stores
}
