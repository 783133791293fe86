package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// With tiering, an entry that needs cold values has no effect at first. The replica stops applying, fetches the values in the
// background and applies the entry again. Meanwhile it replicates, votes and serves reads, and the host's other replicas are not delayed.

// Tiering gives the stores of a replica access to the node's value files. It is safe for concurrent use.
type Tiering interface {
	// Attach prepares an empty store.
	Attach(st *store.Store)
	// Load calls fill, which loads a snapshot into st, and spills values meanwhile to stay within the memory limit. If isCold
	// is set, it spills them even if there is memory.
	Load(st *store.Store, isCold bool, fill func() error) error
	// MayLoadBeside reports whether the node has memory for the keys of a second state like the given one.
	MayLoadBeside(old *state.Store) bool
	// CheckSpace returns an error that matches vfs.IsOutOfSpace if more values fit neither in the files nor in memory.
	CheckSpace() error
	// MayApply reports whether the node has memory for more entries. If not, the replica is woken later.
	MayApply(r *Replica) bool
	// IsInUse reports whether the node has spilled values or needs to, so that an entry may have to wait for the disk.
	IsInUse() bool
	// CountPause records that a replica has waited for the values of an entry.
	CountPause(time.Duration)
}

// tierState is a replica's state for tiering.
type tierState struct {
	Tiering // nil if the node has no value files
	// loads holds the values for the next entry, and fetching is set while they are being read.
	loads    *store.Loads
	fetching bool
	// durable holds the files of the snapshot in the log, which has the index durableIndex.
	durable      atomic.Pointer[store.Files]
	durableIndex uint64
	rewrite      bool // see RewriteSnapshot
	// sending counts the snapshots that are being sent, and sentAt is the tick at which the last one arrived.
	sending int
	sentAt  uint64
	merging bool // see KeepLogForMerge
}

// A batch is closed when its commands may bring maxBatchColdBytes into memory. Each argument may need a leaf of about leafBytes.
const maxBatchColdBytes, leafBytes = 4 << 20, 2 << 10

// takeBatch removes the next batch of writes from q, and limits the cold data that it needs.
func (t *tierState) takeBatch(q *queue, applied *state.Store, into []*Request) []*Request {
	if t.Tiering == nil || !applied.HasCold() {
		return q.take(into, nil)
	}
	applied.View(func(st *store.Store) {
		bytes := 0
		into = q.take(into, func(c *command.Call) bool {
			if c.Spec.IgnoresValues(c.Args) {
				return false
			}
			if st.Tiering.HasColdLeaves() {
				bytes += leafBytes*len(c.Args) + int(c.ColdPopBytes(st))
			}
			c.Spec.AnyKey(c.Args, func(key []byte) bool {
				if it, _ := st.Head(key); it.IsCold() {
					bytes += it.Len()
				}
				return false
			})
			return bytes >= maxBatchColdBytes
		})
	})
	return into
}

// waitsForTier reports whether the replica must not apply entries now.
func (r *Replica) waitsForTier() bool {
	t := &r.tier
	return t.Tiering != nil && (t.fetching || !t.MayApply(r))
}

// fetchForEntry reads the values that the next entry has missed, and then resumes applying.
func (r *Replica) fetchForEntry(l *store.Loads) {
	r.tier.loads, r.tier.fetching = l, true
	since := r.clock.Monotonic()
	r.host.Background(func() {
		_ = l.Fetch() // the store records the error
		r.host.Post(r, func() {
			r.tier.CountPause(time.Duration(r.clock.Monotonic() - since))
			if r.tier.fetching = false; r.running() && !r.hasLostValue() && r.fastPath != nil && r.fastPath.isCommitted {
				r.fastPath.apply()
			}
		})
	})
}

// fetchForRead reads the values that a read has missed on the owner's goroutine, and then submits it again.
func (r *Replica) fetchForRead(req *Request) {
	if r.State().Failure() != nil {
		r.host.Finish(req, NotExecuted) // the next tick quarantines the replica
		return
	}
	l := req.Call.Loads
	l.Schedule(r.host.Background, func() {
		l.Reserve()
		_ = l.TryFetch() // the store records a failure, and a replica that gives up rejects reads
		l.HandOver()
		r.host.Post(r, func() {
			if !r.Submit(req) {
				r.host.Finish(req, NotExecuted)
			}
		})
	})
}

// hasLeftHungDisk reports whether the disk is stalled, and another replica leads or is about to. A leader that cannot resign keeps its
// calls, because they would only come back. It is safe to call from any goroutine.
func (r *Replica) hasLeftHungDisk() bool {
	_, leading := r.Leadership()
	return !leading && r.host.Disk(r.node) == cluster.DiskStalled
}

// identifyOwnWrites gives request IDs to the writes of this node's clients, as if they had been forwarded. If the disk hangs before the
// replica has applied them, the next leader can then tell their replies. Without tiering, applying needs no disk.
func (r *Replica) identifyOwnWrites(calls []*Request) {
	if r.tier.Tiering == nil || !r.tier.IsInUse() {
		return
	}
	var sent Forwarding
	sent.markSent(r.raftTerm, 0, false, r.clock)
	all := make([]Forwarding, len(calls))
	for i, req := range calls {
		if req.Peer == "" && req.TakesRequestID() && !req.MayHaveExecuted() {
			sent.ID = r.host.NextRequestID()
			all[i] = sent
			req.Forwarding = &all[i]
		}
	}
}

// returnStalledProposals gives up the writes that a former leader cannot apply because its disk hangs. The host resends them.
func (r *Replica) returnStalledProposals() {
	if r.HasUnresolvedProposals() && r.hasLeftHungDisk() && r.waitsForTier() {
		r.abandonProposals(r.raftTerm)
	}
}

// hasLostValue reports whether a cold value could not be read, and quarantines the replica if so.
func (r *Replica) hasLostValue() bool {
	err := r.State().Failure()
	if err != nil {
		r.quarantine(err)
	}
	return err != nil
}

// adopt makes a loaded store the replica's state.
func (r *Replica) adopt(st *store.Store) {
	st.Tiering.SetRelief(nil)
	st.Tiering.GiveUpWhen(r.hasLeftHungDisk)
	st.UseSpool(r.files.staged)
	st.Slots.Set(r.shape.Slots, r.shape.storeExtent())
	r.tier.loads, r.tier.rewrite = nil, st.Tiering.Usage().HasSpilled // the snapshot file holds those values too
	if old := r.store.Swap(state.NewStore(st)); old != nil {
		old.CloseFiles()
	}
}

// holdForSnapshot keeps the value files of the snapshot that is now in the log, and releases the previous snapshot's files.
func (t *tierState) holdForSnapshot(index uint64, files *store.Files) {
	if index >= t.durableIndex {
		t.durableIndex, files = index, t.durable.Swap(files)
	}
	files.Close()
}

// ReleaseFiles lets the value files of a closed replica be deleted. Its removal must be on stable storage. It is safe to call from any
// goroutine.
func (r *Replica) ReleaseFiles() {
	r.State().CloseFiles()
	r.tier.durable.Swap(nil).Close()
}

// RewriteSnapshot requests a snapshot even if nothing was applied since the last one, so that value files can be deleted.
func (r *Replica) RewriteSnapshot() { r.tier.rewrite = r.log.Snapshot() != nil }

// catchUpTicks is how long a leader keeps its log for a follower that has received a snapshot: a minute, by default.
const catchUpTicks = 1200

// KeepLogForMerge tells the leader whether its partition is being copied to its parent. Only the owner calls it.
func (r *Replica) KeepLogForMerge(keep bool) { r.tier.merging = keep }

// keepsLogForFollower reports whether a snapshot should wait because a follower, or the copy for a merge, is being filled. With much
// data that can take so long that the log would be truncated meanwhile, and the transfer would have to start again.
func (r *Replica) keepsLogForFollower() bool {
	t := &r.tier
	if !r.leading || !t.merging && t.sending == 0 && (t.sentAt == 0 || r.ticks-t.sentAt > catchUpTicks) {
		return false
	}
	const caughtUp = 64 // entries
	isBehind := func(p cluster.Progress) bool { return p.Active && p.Match+caughtUp < r.applied }
	return t.merging || t.sending > 0 || slices.ContainsFunc(r.progress(), isBehind)
}
