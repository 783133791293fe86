package replica

import (
	"encoding/json"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// A split is a log entry that moves a partition's slots from a given one on to a child partition. Each replica that
// applies it creates a local child replica with the same ID and that part of the state (store.Split). Both parts are
// available immediately, on the same nodes, and data is copied only when it is later modified.
//
//   - The leader proposes the entry when no transaction holds locks, and proposes nothing else until it is
//     applied. A later leader applies its whole log before proposing. So no write to a moved key follows the
//     entry; such writes are rejected (rejectMisrouted).
//   - The child starts at entry 1 of term 1 like any partition, with the same state on all replicas. They elect
//     the replica on the parent leader's node without waiting for a vote request (electInitialLeader).
//   - Until the child has written a snapshot, its initial state exists on disk only in the parent's log. That log
//     is retained (pendingChildren), and replaying it after a restart recreates the child's state.
//
// A replica that receives a snapshot instead of the entry creates no child. The coordinator replaces the missing
// replica.

// Shape describes a partition's slots and its history of splits and merges.
type Shape struct {
	Slots  ring.Range  `json:"slots"`
	Extent ring.Extent `json:"splits,omitempty"`
	Last   uint32      `json:"last,omitempty"` // latest child, so that none is created twice
	// Merge and Declined are as in cluster.ReplicaStatus. Merged is the child that was absorbed last, and Frozen the merge
	// for which this partition has stopped serving.
	Merge    uint64 `json:"merge,omitempty"`
	Merged   uint32 `json:"merged,omitempty"`
	Frozen   uint64 `json:"frozen,omitempty"`
	Declined uint64 `json:"declined,omitempty"`
}

// InitialShape returns the shape that a partition has in the first map of a cluster, or nil if the map has no splits or merges.
func InitialShape(m *cluster.Map, partition uint32) *Shape {
	if m.History.IsEmpty() {
		return nil
	}
	slots := m.SlotMap()
	s := &Shape{Slots: slots.Ranges[partition], Extent: slots.Extents[partition]}
	for _, e := range m.Events(m.Partitions) {
		switch {
		case e.Lower != partition:
		case e.Merge != 0:
			s.Merge = e.Merge
		default:
			s.Last = e.Child
		}
	}
	return s
}

func (s *Shape) resize(slots ring.Range) { s.Slots, s.Extent = slots, s.Extent.Resized(s.Slots, slots) }

func (s *Shape) canSplit(request *command.SplitRequest) bool {
	_, upper := request.Cut(s.Slots)
	return s.Slots.CanCut(upper.First)
}

// Child describes the local replica of a partition created by a split.
type Child struct {
	Partition uint32
	ID        uint64
	State     *store.Store
	// Parent is the partition that it was split from.
	Parent uint32
	Create *wal.Write // first write of its log

	leader       uint64 // the replica that led the parent
	noVotesUntil int64  // inherited, since the parent may have granted a lease before a restart
}

// Split starts moving slots to a new partition. It returns cluster.ErrNotLeader, ErrConflict or ErrInvalid.
func (r *Replica) Split(req *cluster.SplitPartition) error {
	split := command.SplitRequest{Into: req.Into, Extent: req.Extent}
	if req.At != r.shape.Slots.Middle() {
		split.At = req.At
	}
	switch {
	case !r.leading || !r.running() || r.IsTransferringLeadership():
		return fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader)
	case r.appliedTerm != r.raftTerm:
		return fmt.Errorf("partition %d: the leader was just elected: %w", r.partition, cluster.ErrConflict)
	case req.Into <= r.shape.Last:
		return nil
	case req.Extent != r.shape.Extent:
		return fmt.Errorf("partition %d has other slots than expected: %w", r.partition, cluster.ErrConflict)
	case !r.shape.canSplit(&split):
		return fmt.Errorf("partition %d has slots %d to %d, and cannot be split there: %w", r.partition, r.shape.Slots.First,
			r.shape.Slots.End-1, cluster.ErrInvalid)
	case !r.hasStableConfig():
		return fmt.Errorf("partition %d: a membership change is in progress: %w", r.partition, cluster.ErrConflict)
	case r.writesPaused() || !r.isWritable():
		return fmt.Errorf("partition %d: writes are paused: %w", r.partition, cluster.ErrConflict)
	case !r.State().IsPruned():
		return fmt.Errorf("partition %d: still removing the keys that moved in the previous split: %w", r.partition, cluster.ErrConflict)
	}
	r.pauseForReshape(false, func() [][]byte { return command.Split(split) })
	return nil
}

// split applies a split entry. The result is the same on all replicas.
func (r *Replica) split(s *command.SplitRequest, leader, index uint64) {
	defer r.endReshape()
	if s.Extent != r.shape.Extent || s.Into <= r.shape.Last || r.config.Joint() || len(r.config.Learners) > 0 || !r.shape.canSplit(s) {
		r.logger.Warn("skipped a split because the partition has changed", "into", s.Into)
		return
	}
	child, lower, upper := r.State().Split(r.shape.Slots, s)
	r.shape.resize(lower)
	r.shape.Last = s.Into
	r.SetPartitions(max(r.partitionCount.Load(), s.Into+1))
	r.logger.Info("partition split", "index", index, "into", s.Into, "slots", fmt.Sprintf("%d-%d", upper.First, upper.End-1))
	r.statusStale = true
	r.reportUsage() // before the new replica is counted, or its data would count twice
	if !contains(r.config.Voters, r.id) {
		return
	}
	config := cluster.Config{Index: initialIndex, Voters: r.config.Voters, NextReplicaID: r.config.NextReplicaID}
	w, err := createChild(s.Into, r.id, config, upper, r.time.latest.Load(), Origin{r.partition, index})
	if err != nil {
		r.quarantine(err)
		return
	}
	r.pendingChildren[s.Into] = struct{}{}
	r.host.StartChild(&Child{
		Partition: s.Into, ID: r.id, State: child, Parent: r.partition, Create: w,
		leader: leader, noVotesUntil: r.voter.noVotesUntil,
	})
}

// SetPartitions sets the number of partitions in the cluster.
func (r *Replica) SetPartitions(count uint32) {
	r.partitionCount.Store(count)
	r.machine.SetPartitions(count)
}

// ReleaseChild records that a child partition no longer needs this replica's log.
func (r *Replica) ReleaseChild(partition uint32) { delete(r.pendingChildren, partition) }

// HasPendingChildren reports whether a child partition still needs this replica's log for its initial state. Only the
// owner calls it.
func (r *Replica) HasPendingChildren() bool { return len(r.pendingChildren) > 0 }

// HasSnapshotFile reports whether the log references a snapshot file for this replica. It is safe to call from any
// goroutine.
func (r *Replica) HasSnapshotFile() bool {
	s := r.log.Snapshot()
	return s != nil && s.File != ""
}

// rejectMisrouted rejects the writes whose keys have moved to another partition and returns the rest, reusing batch.
func (r *Replica) rejectMisrouted(batch []*Request) []*Request {
	kept := batch[:0]
	var misrouted []*Request
	r.State().View(func(st *store.Store) {
		for _, req := range batch {
			if req.Call.IsWrongPartition(st) {
				misrouted = append(misrouted, req)
			} else {
				kept = append(kept, req)
			}
		}
	})
	for _, req := range misrouted {
		r.returnMisrouted(req)
	}
	if len(misrouted) > 0 {
		r.rejectQueuedMisrouted()
	}
	clear(batch[len(kept):])
	return kept
}

// rejectQueuedMisrouted rejects the misrouted writes that are queued behind a rejected one. Otherwise the next split or merge could
// restore their extent, and they would overtake it. It loops for the same reason as rejectQueuedWrites.
func (r *Replica) rejectQueuedMisrouted() {
	for {
		var misrouted []*Request
		r.State().View(func(st *store.Store) {
			misrouted = (&Leader{r}).TakeQueued(func(req *Request) bool { return req.Call.IsWrongPartition(st) })
		})
		if len(misrouted) == 0 {
			return
		}
		for _, req := range r.hooks.Retries.Deduplicate(misrouted) {
			r.returnMisrouted(req)
		}
	}
}

// returnMisrouted rejects a request whose keys moved in a split.
func (r *Replica) returnMisrouted(req *Request) {
	if !req.Call.Spec.IsTxnRequest() {
		r.host.Finish(req, NotExecuted)
		return
	}
	req.Call.Out.Reset()
	if req.MayHaveExecuted() && !req.Forwarding.IsCleared() {
		req.Call.Out.Error(command.UnknownResult + " the partition has split: the command may or may not have been executed")
	} else {
		req.Call.Out.Error(command.ErrTxnsPaused) // the transaction's coordinator starts over
	}
	r.host.Finish(req, Done)
}

// createChild returns the log write that creates a child partition's replica.
func createChild(partition uint32, id uint64, config cluster.Config, slots ring.Range, newest int64, from Origin) (*wal.Write, error) {
	meta, err := json.Marshal(SnapshotMeta{Config: config, Newest: newest, Shape: &Shape{Slots: slots, Extent: ring.ChildExtent(slots)}})
	if err != nil {
		return nil, err
	}
	create, err := json.Marshal(createRecord{Config: config, SplitFrom: &from})
	if err != nil {
		return nil, err
	}
	return &wal.Write{
		Partition: partition, Replica: id, Create: create,
		Snapshot:  &wal.SnapshotRef{Term: initialTerm, Index: initialIndex, Meta: meta},
		HardState: &wal.HardState{Term: initialTerm, Commit: initialIndex},
	}, nil
}

// Origin identifies the split entry that created a partition.
type Origin struct {
	Partition uint32 `json:"partition"`
	Index     uint64 `json:"index"`
}

// SplitFrom returns the split entry that provides a replica's initial state, or nil if the replica does not depend on
// one.
func SplitFrom(rec *wal.Replica) *Origin {
	var c createRecord
	if rec.Snapshot == nil || rec.Snapshot.File != "" || json.Unmarshal(rec.Create, &c) != nil {
		return nil
	}
	return c.SplitFrom
}

// electInitialLeader makes a child partition elect the replica on the parent leader's node in its first round. That
// replica campaigns, and the others vote as if they had received its request, which may have been sent before they
// existed.
func (r *Replica) electInitialLeader(p *Child) {
	r.voter.noVotesUntil = p.noVotesUntil
	if r.id == p.leader {
		r.step(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: new(r.id), To: new(r.id), Term: new(uint64(initialTerm))})
		return
	}
	r.step(&raftpb.Message{
		Type: raftpb.MsgVote.Enum(), From: new(p.leader), To: new(r.id), Term: new(uint64(initialTerm + 1)),
		LogTerm: new(uint64(initialTerm)), Index: new(uint64(initialIndex)),
	})
}
