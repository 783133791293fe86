package replica

import (
	"encoding/json"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// A partition gives the upper half of its slots to a new one by an entry in its log. Where a replica applies it,
// the node gets a replica of the new partition, with the same ID and half of the state (store.Split). So both
// halves go on at once, on the same nodes, and copies nothing but what is written later.
//
//   - The leader proposes the entry when no transaction has locked keys, and proposes nothing until it has applied
//     it. No later leader proposes before it has applied what it found in its log. So behind the entry there is no
//     write of what went away, and who comes with one is sent away (stay).
//   - The new partition begins with a first entry in a first term, as every other does, and its replicas have
//     the same state then. They elect the one on the node that led, without being asked (begin).
//   - Until the new replica has written its state, the log of the old one has what it began with. So it is not
//     shortened before that (owing), and after a restart it makes the new replica's state again.
//
// A replica that gets a snapshot instead of the entry makes no new one. The coordinator replaces that as a lost copy.

// Shape says what a partition has of the slots.
type Shape struct {
	Slots  ring.Range `json:"slots"`
	Splits int        `json:"splits,omitempty"` // how often it was split
	Last   uint32     `json:"last,omitempty"`   // into which partition last: none is made twice
}

// Offspring is this node's replica of a new partition.
type Offspring struct {
	Partition uint32
	ID        uint64
	State     *store.Store
	Slots     ring.Range
	// Parent is the partition that it was split from.
	Parent uint32
	Create *wal.Write // begins its log

	leader   uint64 // the replica that led the parent
	voteHold int64  // that of the parent: what the node had promised before it was started may be forgotten
}

// splitting is a split that this leader makes.
type splitting struct {
	into     uint32
	proposed bool
}

func (s *splitting) isProposed() bool { return s != nil && s.proposed }

// splitPatience is how long writes wait at most for those before them to end.
const splitPatience = time.Second

// Split starts to give half of the slots to a new partition. It returns cluster.ErrNotLeader, ErrConflict or
// ErrInvalid.
func (r *Replica) Split(req *cluster.SplitPartition) error {
	switch {
	case !r.leading || !r.running() || r.HandingOver():
		return fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader)
	case r.appliedTerm != r.raftTerm:
		return fmt.Errorf("partition %d: the leader was just elected: %w", r.partition, cluster.ErrConflict)
	case req.Splits < r.shape.Splits, req.Into <= r.shape.Last:
		return nil
	case req.Splits > r.shape.Splits:
		return fmt.Errorf("partition %d was split %d times, not %d: %w", r.partition, r.shape.Splits, req.Splits, cluster.ErrConflict)
	case r.shape.Slots.Len() < 2:
		return fmt.Errorf("partition %d has only one slot and cannot be split: %w", r.partition, cluster.ErrInvalid)
	case !r.isSettled():
		return fmt.Errorf("partition %d: a membership change is in progress: %w", r.partition, cluster.ErrConflict)
	case r.isHeld():
		return fmt.Errorf("partition %d: writes are paused: %w", r.partition, cluster.ErrConflict)
	case !r.hasPruned():
		return fmt.Errorf("partition %d: still removing the keys that moved in the previous split: %w", r.partition, cluster.ErrConflict)
	}
	r.held = &hold{name: "split", until: r.clock.Monotonic() + splitPatience.Nanoseconds(), split: &splitting{into: req.Into}}
	return nil
}

// isSettled tells whether the group has voters and nobody else.
func (r *Replica) isSettled() bool {
	return !r.config.Joint() && len(r.config.Learners) == 0 && r.change == nil && !r.commits.changing
}

// canSplit tells whether the split can be the next entry: what locks keys must not be before it. What else is on its way
// to the log may be.
func (r *Replica) canSplit() bool {
	return !r.isSettling() && !r.hasLocks() && (r.alone == nil || r.proposals.unsynced == 0)
}

// proposeSplit makes the split the next entry.
func (r *Replica) proposeSplit(s *splitting) {
	if !r.isSettled() || !r.leading || r.appliedTerm != r.raftTerm {
		r.endHold(errHoldOver)
		return
	}
	r.proposals.sequence++
	payload := command.AppendBatchHeader(nil, r.id, r.proposals.sequence, r.stamp())
	payload = command.AppendCommand(payload, command.Split(command.SplitOff{Into: s.into, Splits: r.shape.Splits}))
	command.SetFormat(payload, formats.Splits)
	s.proposed = true
	if err := r.replicate(payload); err != nil {
		s.proposed = false
		r.endHold(err)
		return
	}
	r.host.Wake(r) // it has yet to leave
}

// split does what an entry says, on all replicas alike.
func (r *Replica) split(s *command.SplitOff, leader, index uint64) {
	defer r.endSplit()
	if s.Splits != r.shape.Splits || s.Into <= r.shape.Last || r.config.Joint() || len(r.config.Learners) > 0 || r.shape.Slots.Len() < 2 {
		r.logger.Warn("skipped a split because the partition has changed", "into", s.Into, "splits", r.shape.Splits)
		return
	}
	lower, upper := r.shape.Slots.Halves()
	st := r.store.Load()
	st.Lock()
	half := st.Split(lower, upper, s.Into)
	st.Unlock()
	r.shape = Shape{Slots: lower, Splits: r.shape.Splits + 1, Last: s.Into}
	r.SetPartitions(max(r.count.Load(), s.Into+1))
	r.logger.Info("partition split", "index", index, "into", s.Into, "slots", fmt.Sprintf("%d-%d", upper.First, upper.End-1))
	r.statusOld = true
	r.account() // before the new replica is counted, or its half would count twice
	if !contains(r.config.Voters, r.id) {
		return
	}
	config := cluster.Config{Index: initialIndex, Voters: r.config.Voters, NextReplicaID: r.config.NextReplicaID}
	w, err := createOffspring(s.Into, r.id, config, upper, r.newest.Load(), r.partition, index)
	if err != nil {
		r.refuse(err)
		return
	}
	r.owing[s.Into] = struct{}{}
	r.host.StartOffspring(&Offspring{Partition: s.Into, ID: r.id, State: half, Slots: upper, Parent: r.partition, Create: w, leader: leader, voteHold: r.voteHold})
}

// SetPartitions says how many partitions there are.
func (r *Replica) SetPartitions(count uint32) {
	r.count.Store(count)
	r.context.Partitions = count
}

// endSplit lets writes go on after a split, and tells the others of it: the new partition needs them.
func (r *Replica) endSplit() {
	if h := r.held; h != nil && h.split != nil {
		r.endHold(nil)
	}
	if r.leading {
		r.sendCommits()
		r.forgetWaits()
	}
}

// Settled says that a partition which was split from this one can do without this one's log.
func (r *Replica) Settled(partition uint32) { delete(r.owing, partition) }

// IsOwing tells whether another partition begins with what this one's log has. The owner calls it.
func (r *Replica) IsOwing() bool { return len(r.owing) > 0 }

// IsStored tells whether the log has a snapshot of the replica's own. Any goroutine may call it.
func (r *Replica) IsStored() bool {
	s := r.log.Snapshot()
	return s != nil && s.File != ""
}

// stay returns the calls of a batch that are for this partition, in its memory. The others go back.
func (r *Replica) stay(batch []*Request) []*Request {
	st := r.store.Load()
	st.RLock()
	kept := batch[:0]
	var astray []*Request
	for _, c := range batch {
		if c.Call.IsAstray(st) {
			astray = append(astray, c)
		} else {
			kept = append(kept, c)
		}
	}
	st.RUnlock()
	for _, c := range astray {
		r.sendAway(c)
	}
	clear(batch[len(kept):])
	return kept
}

// sendAway gives back a call that is for another partition since this one was split.
func (r *Replica) sendAway(c *Request) {
	if c.Call.Spec.Flags&command.Inner == 0 {
		r.host.Finish(c, NotExecuted)
		return
	}
	c.Call.Out.Reset()
	c.Call.Out.Error(command.ErrHeld) // who leads the transaction begins anew
	r.host.Finish(c, Done)
}

func createOffspring(partition uint32, id uint64, config cluster.Config, slots ring.Range, newest int64, parent uint32, index uint64) (*wal.Write, error) {
	meta, err := json.Marshal(SnapshotMeta{Config: config, Newest: newest, Shape: &Shape{Slots: slots}})
	if err != nil {
		return nil, err
	}
	create, err := json.Marshal(created{Config: config, SplitFrom: &Origin{parent, index}})
	if err != nil {
		return nil, err
	}
	return &wal.Write{
		Partition: partition, Replica: id, Create: create,
		Snapshot:  &wal.SnapshotRef{Term: initialTerm, Index: initialIndex, Meta: meta},
		HardState: &wal.HardState{Term: initialTerm, Commit: initialIndex},
	}, nil
}

// Origin says which entry has made a partition.
type Origin struct {
	Partition uint32 `json:"partition"`
	Index     uint64 `json:"index"`
}

// SplitFrom returns the entry with whose state a replica begins, or nil if the log has a state of its own.
func SplitFrom(rec *wal.Replica) *Origin {
	var c created
	if rec.Snapshot == nil || rec.Snapshot.File != "" || json.Unmarshal(rec.Create, &c) != nil {
		return nil
	}
	return c.SplitFrom
}

// begin has a new partition elect the replica on the node that led its parent, in the first round: that one stands for
// election, and the others vote as if it had asked them, which it does before they may be there.
func (r *Replica) begin(p *Offspring) {
	r.voteHold = p.voteHold
	if r.id == p.leader {
		r.step(&raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: new(r.id), To: new(r.id), Term: new(uint64(initialTerm))})
		return
	}
	r.step(&raftpb.Message{
		Type: raftpb.MsgVote.Enum(), From: new(p.leader), To: new(r.id), Term: new(uint64(initialTerm + 1)),
		LogTerm: new(uint64(initialTerm)), Index: new(uint64(initialIndex)),
	})
}
