package replica

import (
	"io"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Message is a Raft message with the timestamps that leases need.
type Message struct {
	Raft *raftpb.Message
	// SentAt is the sender's monotonic clock in nanoseconds, on heartbeats.
	SentAt int64
	// Echo is, in a heartbeat response, the SentAt of the heartbeat. In a heartbeat it is the lease duration in
	// nanoseconds that the leader relies on, or 0 from older versions, which rely on the full election timeout.
	Echo int64
	// Deferrable is set if the message may be delayed a few milliseconds for batching; see deferred_replication.go.
	Deferrable bool
}

// SnapshotHeader describes a snapshot stream.
type SnapshotHeader struct {
	Partition uint32
	From, To  uint64 // replica IDs
	RaftTerm  uint64 // the sending leader's term
	Term      uint64 // of the entry at Index
	Index     uint64
	Meta      SnapshotMeta
	History   []byte // see store.Feed.ExportHistory; it is not stored
	Cold      bool   // most of the data is in the sender's value files
}

// Host is the environment in which a replica runs. Only AwaitFor blocks. Unless noted otherwise, methods are called only by
// the owner.
type Host interface {
	// Send hands a message to the transport. Messages may be lost, not
	// reordered for one receiver.
	Send(to cluster.NodeID, partition uint32, m Message)
	// SendSnapshot streams body to a replica of another node and then calls
	// done, on any goroutine. It closes body.
	SendSnapshot(to cluster.NodeID, h SnapshotHeader, body io.ReadCloser, done func(error))
	// Write appends to the log at the end of the round.
	Write(w *wal.Write)
	// Proposed is called for each entry that the replica appends as the leader, except Raft's own entries.
	Proposed()
	// Post runs fn on the owner in a later round; any goroutine may call it.
	Post(r *Replica, fn func())
	// Wake makes the owner call Flush soon; any goroutine may call it.
	Wake(r *Replica)
	// Background runs fn on a goroutine of its own.
	Background(fn func())
	// AwaitFor runs job on a goroutine of its own, waits for at most limit, and reports whether it has ended.
	AwaitFor(job func(), limit time.Duration) bool
	// BeginCompaction reports whether the replica may write a snapshot now. A node runs one compaction at a time,
	// because many become due together and each uses as much CPU and disk bandwidth as it can get.
	BeginCompaction() bool
	// EndCompaction allows the next compaction to start; any goroutine may call it.
	EndCompaction()
	// Pace returns a function that background work calls between small steps to yield to client requests. The function
	// sleeps as long as it has worked. Any goroutine may call Pace, but only one may use the result.
	Pace() (pause func())
	// Finish reports the outcome of a submitted request. For an executed write that has an Origin, any goroutine may call it.
	Finish(req *Request, o Outcome)
	// LeadershipChanged is called when the leader, the term or the
	// configuration that this replica knows has changed.
	LeadershipChanged(r *Replica)
	// Publish delivers the pub/sub messages of a batch. It may retain their contents but not the slice.
	Publish(messages []command.Message)
	// LoseMessages reports that batches may commit whose messages will not be published.
	LoseMessages()
	// Changed is called after a batch of commands was applied.
	Changed(r *Replica)
	// LongPolls returns the reads that wait on this node for changes, or nil if there are none.
	LongPolls() LongPolls
	// StartChild starts the local replica of a partition created by a split.
	StartChild(p *Child)
	// SnapshotStored is called when a snapshot of the state is on stable storage.
	SnapshotStored(r *Replica)
	// Lost reports whether a node's volume is known to be permanently lost.
	Lost(node cluster.NodeID) bool
	// Disk returns the condition of a node's disk, as far as it is known. Any goroutine may call it.
	Disk(node cluster.NodeID) cluster.DiskCondition
	// NextRequestID returns a new Forwarding.ID.
	NextRequestID() uint64
	// Format returns the latest batch format that all nodes support, or 0 if that is not known.
	Format() int
}

// LongPolls holds the blocked stream reads of a node's partitions.
type LongPolls interface {
	// AwaitsStream reports whether a read waits for entries of a key.
	AwaitsStream(partition uint32, key []byte) bool
	// ServeStreams is the state.Entry.OnAppended function.
	ServeStreams(*command.Context)
}

// Clock provides monotonic and wall time.
type Clock interface {
	// Monotonic returns a time in nanoseconds that never jumps. It may stop while the machine is suspended.
	Monotonic() int64
	// WallMillis returns the Unix time in milliseconds.
	WallMillis() int64
}

// DualClock is a Clock that reads both times, in nanoseconds, for the cost of one reading.
type DualClock interface {
	Clock
	Both() (monotonic, wall int64)
}

// TimeKeeper protects stored data from a wrong Clock. It is safe for concurrent use.
type TimeKeeper interface {
	// Correct converts a reading of the Clock, in nanoseconds, to the node's Unix time in nanoseconds. isChecked is false for the
	// moment that it takes to examine a step of the clock. The replica then serves no reads or writes.
	Correct(monotonic, wall int64) (corrected int64, isChecked bool)
}

// WallMicros returns the Unix time in microseconds. It has that resolution only if c is a DualClock.
func WallMicros(c Clock) int64 {
	_, wall := ReadBoth(c)
	return wall / 1000
}

// ReadBoth returns both times in nanoseconds.
func ReadBoth(c Clock) (monotonic, wall int64) {
	if b, ok := c.(DualClock); ok {
		return b.Both()
	}
	monotonic = c.Monotonic()
	return monotonic, c.WallMillis() * 1e6
}

// Options configures a Replica.
type Options struct {
	Partition uint32
	// Partitions is the number of partitions in the cluster.
	Partitions uint32
	// Slots is the partition's initial slot range.
	Slots ring.Range
	// Databases identifies the single-partition databases.
	Databases ring.Layout
	ID        uint64
	Node      cluster.NodeID
	Host      Host
	Gate      Gate // nil: no limits
	// Tiering is nil if the node has no value files.
	Tiering Tiering
	// ReplayOrder is shared by the replicas of a node. It may be nil.
	ReplayOrder *ReplayOrder
	// Commands holds the commands that the log may contain.
	Commands *command.Table
	// Hooks creates the components that run on the leader. It may be nil.
	Hooks func(*Leader) Hooks
	Clock Clock
	// Time corrects the Clock for stored data. It may be nil.
	Time TimeKeeper
	Log  *wal.Group
	FS   vfs.FS
	// SnapshotDir is where snapshot files go.
	SnapshotDir string
	// Spools is where the entries that a standby has staged go.
	Spools *spool.Dir
	// Seed seeds the store's hash function. It is the same on all replicas of a partition.
	Seed   uint64
	Logger *slog.Logger
	Timing Timing
	// HistoryBytes is the size of the change history kept for watches.
	HistoryBytes int
	// SendWindow limits the bytes of entries that a leader sends to a follower before they are acknowledged. 0 means MaxSendWindow.
	SendWindow uint64
	// State is the already loaded content of the log's latest snapshot. If nil, the snapshot is read from disk.
	State *store.Store
	// Child is set if the replica was just created by a split.
	Child *Child
	// Settings are the cluster settings; see also SetSettings.
	Settings cluster.Settings
}

// Timing holds the Raft timing parameters. They must be the same on all nodes of a cluster.
type Timing struct {
	// Tick is the shortest time between two calls of Replica.Tick.
	Tick time.Duration
	// HeartbeatTicks and ElectionTicks are as in raft.Config. A follower campaigns after ElectionTicks to
	// 2*ElectionTicks-1 ticks without a leader.
	HeartbeatTicks, ElectionTicks int
	// LeaseTicks is how long a voter refuses to vote after hearing from its leader. It bounds the leader's lease and
	// determines how soon a crashed leader is replaced. It must not exceed ElectionTicks.
	LeaseTicks int
}

// DefaultTiming returns a Timing that elects a new leader 0.7 to 1.4 seconds after the last contact with the old one,
// or after 0.4 seconds if the connection broke.
func DefaultTiming() Timing {
	return Timing{Tick: 50 * time.Millisecond, HeartbeatTicks: 2, ElectionTicks: 14, LeaseTicks: 8}
}

// leaseDuration returns how long a voter refuses to vote after hearing from its leader. The first tick may follow the
// message immediately, so it does not count.
func (t Timing) leaseDuration() time.Duration {
	return time.Duration(t.LeaseTicks-1) * t.Tick
}

// maxLeaseDuration returns the lease duration that leaders of older versions rely on.
func (t Timing) maxLeaseDuration() time.Duration {
	return time.Duration(t.ElectionTicks-1) * t.Tick
}
