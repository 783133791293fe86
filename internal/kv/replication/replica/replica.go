package replica

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Replica is one member of a Raft group. See the package comment for the concurrency rules.
//
// Leadership is tracked in three places. Raft learns of a change first. raftLeader, raftRole and leading are the state
// that the owner has acted on (updateLeadership). leader and published expose it to other goroutines, including the
// node's router.
type Replica struct {
	member
	partitionCount atomic.Uint32
	databases      ring.Layout
	files          snapshotFiles
	sendWindow     uint64

	store    atomic.Pointer[state.Store] // replaced when a snapshot arrives
	lease    lease
	queue    queue
	recovery tailRecovery
	// published holds the results of Status and Leadership.
	published struct {
		sync.Mutex
		status     cluster.ReplicaStatus
		leadership cluster.Leadership
		shape      Shape
		leading    bool // and able to serve
		readable   bool // the store has the partition's data
	}
	leader    atomic.Uint64 // replica ID, 0 if unknown
	time      logTime
	validator validator
	receiver  snapshotReceiver

	// Everything below belongs to the owner.

	hard    hardState
	writes  pendingWrites
	commits commitNotices
	reason  string // why the replica is quarantined
	// unsupported describes the entry that this version cannot apply, and unapplied holds the apply responses withheld
	// from raft since then; see unsupported.go.
	unsupported string
	unapplied   []*raftpb.Message

	electedAt         uint64   // ticks
	leaderSince       int64    // monotonic; before any other node knew of it
	lastTransferee    uint64   // of TransferToBestVoter in this term, or 0
	heartbeatsAligned bool     // with the host's other leaders, so that they share frames
	answered          []uint64 // voters that answered a heartbeat in this round
	voter             voter
	failover          fastFailover
	succession        succession
	truncatedTo       uint64 // see recordPendingTruncation; 0 if none

	reported            cluster.Config // latest config whose commit is on stable storage
	shape, initialShape Shape          // current and initial slots
	pendingChildren     map[uint32]struct{}

	proposals proposals
	limits    gateState
	tier      tierState
	replay    replay
	hooks     Hooks
	machine   *state.Machine
	observer  applyObserver // a field, so that applying an entry does not allocate it
	reads     reads
	compact   compaction
	reload    *reload // nil unless a snapshot waits to be loaded
	// catchUpUntil is the last tick at which a backlog is reported; see catch_up.go.
	catchUpUntil uint64
	// halted is set while ForceSoleVoter persists its configuration.
	halted   bool
	pause    *writePause // nil unless writes are paused; see pause.go
	reshapes reshapes
	fastPath *fastPath            // nil unless active; see single_voter.go
	change   *raftpb.ConfChangeV2 // pending membership change; see proposeChange
	// generation is incremented by restartRaft, to detect completions meant for an earlier RawNode.
	generation  uint64
	statusStale bool // the published status is out of date
}

// Create returns the log write that creates a replica. voters is the partition's initial configuration; if it is nil,
// the replica starts empty and waits for a snapshot from the leader.
func Create(partition uint32, id uint64, voters []cluster.Replica) (*wal.Write, error) {
	config := cluster.Config{}
	w := &wal.Write{Partition: partition, Replica: id}
	if len(voters) > 0 {
		config = InitialConfig(voters)
		meta, err := json.Marshal(config)
		if err != nil {
			return nil, err
		}
		w.Snapshot = &wal.SnapshotRef{Term: initialTerm, Index: initialIndex, Meta: meta}
		w.HardState = &wal.HardState{Term: initialTerm, Commit: initialIndex}
	}
	var err error
	if w.Create, err = json.Marshal(config); err != nil {
		return nil, err
	}
	return w, nil
}

// New opens a replica from the latest snapshot in its log. Raft then replays the log as committed entries.
func New(o Options, recovered *wal.Replica) (*Replica, error) {
	r := newReplica(o)
	st := r.files.newStore()
	hard := &raftpb.HardState{}
	fresh := true
	if recovered != nil {
		if s := recovered.Snapshot; s != nil {
			var meta SnapshotMeta
			if err := json.Unmarshal(s.Meta, &meta); err != nil {
				return nil, fmt.Errorf("partition %d replica %d: decode the configuration in snapshot %d: %w",
					r.partition, r.id, s.Index, err)
			}
			if o.State != nil {
				st = o.State
				st.Feed.KeepHistory(o.HistoryBytes)
			} else if s.File != "" {
				if err := r.files.load(st, s.File, func() {}); err != nil {
					return nil, fmt.Errorf("partition %d replica %d: %w", r.partition, r.id, err)
				}
			}
			r.config = meta.Config
			if meta.Shape != nil {
				r.shape = *meta.Shape
			}
			r.applied, r.appliedTerm, r.reported = s.Index, s.Term, r.config
			r.time.observe(meta.Newest)
		}
		h := recovered.HardState
		hard = &raftpb.HardState{Term: new(h.Term), Vote: new(h.Vote), Commit: new(h.Commit)}
		fresh = h.Term <= initialTerm && h.Commit <= initialIndex
	}
	r.tier.holdForSnapshot(r.applied, st.Tiering.HoldFiles())
	r.adopt(st)
	r.hooks.notify(StateLoaded)
	if !fresh {
		r.voter.noVotesUntil = r.clock.Monotonic() + r.timing.maxLeaseDuration().Nanoseconds()
	}
	if err := r.startRaft(hard); err != nil {
		return nil, err
	}
	if recovered != nil && recovered.TailUnverified {
		r.recovery.begin()
	}
	if o.Child != nil {
		r.electInitialLeader(o.Child)
	}
	r.setState()
	r.beginCatchUp()
	r.publish()
	r.reportUsage()
	r.beginReplay(o.ReplayOrder)
	return r, nil
}

const (
	// maxMessageBytes limits the entries in one message to a follower, unless it has only one.
	maxMessageBytes = 1 << 20
	// MaxSendWindow is the upper bound of Options.SendWindow. Its lower bound is one message.
	MaxSendWindow = 32 << 20
)

// startRaft creates the RawNode from the stored state.
func (r *Replica) startRaft(hard *raftpb.HardState) error {
	stored := &storage{member: &r.member, hard: hard, quarantine: r.quarantine}
	rn, err := raft.NewRawNode(&raft.Config{
		ID:                        r.id,
		ElectionTick:              r.timing.ElectionTicks,
		HeartbeatTick:             r.timing.HeartbeatTicks,
		Storage:                   stored,
		Applied:                   r.applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             maxMessageBytes,
		MaxCommittedSizePerReady:  maxApplyBytes,
		MaxUncommittedEntriesSize: 64 << 20,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          r.sendWindow,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            raft.ReadOnlySafe,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    raftLogger{r.logger},
	})
	if err != nil {
		return fmt.Errorf("partition %d replica %d: start raft: %w", r.partition, r.id, err)
	}
	r.rn, r.limits.postponed = &rawNode{rn, stored}, nil
	r.writes = pendingWrites{}
	r.hard = hardState{newest: wal.HardState{Term: hard.GetTerm(), Vote: hard.GetVote(), Commit: hard.GetCommit()}}
	r.raftTerm, r.raftLeader, r.raftRole, r.leading = hard.GetTerm(), 0, raft.StateFollower, false
	return nil
}

// NewQuarantined returns a replica that does not participate in its group and only reports the reason, so that the
// coordinator replaces it.
func NewQuarantined(o Options, reason string) *Replica {
	r := newReplica(o)
	r.store.Store(state.NewStore(r.files.newStore()))
	r.state, r.reason = cluster.ReplicaQuarantined, reason
	r.publish()
	return r
}

func newReplica(o Options) *Replica {
	initial := Shape{Slots: o.Slots}
	if o.Partitions <= 1 {
		initial.Slots = ring.AllSlots
	}
	r := &Replica{
		member: member{
			partition: o.Partition, id: o.ID, node: o.Node, host: o.Host, clock: o.Clock, log: o.Log, timing: o.Timing,
			logger: o.Logger.With("partition", o.Partition, "replica", o.ID), settings: o.Settings, senders: senderNodes{},
		},
		time:            logTime{clock: o.Clock, keeper: o.Time},
		sendWindow:      min(max(cmp.Or(o.SendWindow, MaxSendWindow), maxMessageBytes), MaxSendWindow),
		tier:            tierState{Tiering: o.Tiering},
		limits:          gateState{gate: o.Gate},
		machine:         state.New(state.Config{Commands: o.Commands, Partition: o.Partition, Databases: o.Databases}),
		databases:       o.Databases,
		shape:           initial,
		initialShape:    initial,
		pendingChildren: map[uint32]struct{}{},
	}
	m := &r.member
	r.files = snapshotFiles{
		member: m, fs: o.FS, dir: o.SnapshotDir, seed: o.Seed, historyBytes: o.HistoryBytes, tiering: o.Tiering,
		staged: o.Spools.NewGreedy(stagedMemory),
	}
	r.receiver = snapshotReceiver{files: &r.files, gate: o.Gate, offered: map[uint64]*incomingSnapshot{}}
	r.proposals = proposals{member: m, pending: map[uint64]*proposal{}}
	r.reads = reads{member: m}
	r.commits = commitNotices{member: m}
	r.lease = lease{member: m, acked: map[uint64]int64{}}
	r.voter = voter{member: m}
	r.recovery = tailRecovery{member: m, onEnd: func() { r.statusStale = true }}
	r.failover = fastFailover{member: m, voter: &r.voter, recovery: &r.recovery}
	r.succession = succession{member: m, voter: &r.voter, failover: &r.failover}
	r.validator = validator{member: m, reads: &r.reads}
	r.SetPartitions(o.Partitions)
	if o.Hooks != nil {
		r.hooks = o.Hooks(&Leader{r})
	}
	r.hooks = r.hooks.withDefaults(r.host)
	return r
}

// Partition returns the replica's partition.
func (r *Replica) Partition() uint32 { return r.partition }

// ID returns the replica ID.
func (r *Replica) ID() uint64 { return r.id }

// State returns the replica's applied state. Installing a snapshot replaces it. It is safe to call from any goroutine.
func (r *Replica) State() *state.Store { return r.store.Load() }

// SetSettings applies changed cluster settings.
func (r *Replica) SetSettings(s cluster.Settings) {
	if s.Reads == cluster.ReadsIndex {
		r.lease.revoke()
	}
	r.settings = s
}

// quarantine takes the replica out of its group because its data cannot be trusted.
func (r *Replica) quarantine(err error) {
	if r.state == cluster.ReplicaQuarantined {
		return
	}
	r.logger.Error("replica quarantined", "error", err)
	r.state, r.reason = cluster.ReplicaQuarantined, err.Error()
	r.abandonMessages()
	r.lease.revoke()
	if r.leading {
		r.leading, r.raftLeader = false, 0
		r.stopLeading()
	} // otherwise the known leader stays valid until a new one announces itself
	r.announce()
}

// setState derives the replica's state from its configuration.
func (r *Replica) setState() {
	switch {
	case r.state == cluster.ReplicaQuarantined:
	case r.config.Index == 0:
		r.state = cluster.ReplicaEmpty
	case nodeOf(&r.config, r.id) != "":
		r.state = cluster.ReplicaRunning
	default:
		r.state = cluster.ReplicaRemoved
	}
}

// Close finishes all outstanding requests. The owner calls it once, after all other calls.
func (r *Replica) Close() {
	r.lease.revoke()
	r.leading = false
	r.rn = nil
	r.compact.abandon()
	r.updateReplay()
	r.stopLeading()
	for _, seq := range slices.Sorted(maps.Keys(r.proposals.pending)) {
		r.finishAll(r.proposals.pending[seq].calls, Unknown)
	}
	clear(r.proposals.pending)
	r.abandonMessages()
	r.queue.close()
	r.rejectQueued()
}
