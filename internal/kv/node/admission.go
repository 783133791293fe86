package node

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// admissionRetry is the interval at which a write that waits for capacity is checked again.
const admissionRetry = 10 * time.Millisecond

// admission keeps the replicas of every partition within their memory and disk limits: it admits, delays or refuses
// writes just before the leader proposes them. Package capacity makes the decisions.
type admission struct {
	ledger *capacity.Ledger
	volume *volume
	clock  replica.Clock
	name   string // of this node
	// spareBytes is the working memory of this node when it is full, or 0 if it is not known to be in a pod.
	spareBytes atomic.Int64
	// broadcast sends a notice to every peer, and hasPeers reports whether there are any.
	broadcast func(peer.Notice, []byte)
	hasPeers  func() bool
	// wake schedules a flush of a replica, and afterFunc runs a function after a delay.
	wake      func(*replica.Replica)
	afterFunc func(time.Duration, func())

	// countProposed counts admitted writes against the log limit until the replica's shard has appended them.
	countProposed func(r *replica.Replica, bytes int64)
	// spill starts spilling values if the node needs that. It is nil without tiering.
	spill func()

	waking sync.Map // replicas with a pending wake-up timer
	full   fullnessLog
	waited atomic.Int64 // nanoseconds, summed over the writes
}

var _ replica.Gate = (*admission)(nil)

func newAdmission(n *Node) *admission {
	ledger := capacity.New(n.opts.Name, int64(n.opts.MemoryLimit))
	ledger.SetHeapLimit(n.opts.HeapLimit)
	a := &admission{
		ledger: ledger, clock: n.clock, hasPeers: n.HasPeers, afterFunc: n.rt.AfterFunc,
		wake:      func(r *replica.Replica) { n.replicas.shardOf(r.Partition()).Wake(r) },
		broadcast: n.notifyMembers, volume: &n.volume, name: n.opts.Name, full: fullnessLog{logger: n.logger},
		countProposed: func(r *replica.Replica, bytes int64) { n.replicas.shardOf(r.Partition()).countProposed(bytes) },
	}
	a.spareBytes.Store(capacity.SpareBytes(int64(n.opts.MemoryLimit), n.opts.HeapLimit))
	return a
}

// tick runs every housekeepingInterval. v is nil until the node has joined a cluster.
func (a *admission) tick(now int64, v *router.View) {
	if v != nil {
		a.ledger.PlaceAbsent(func(id string, previous []uint32) ([]uint32, bool) {
			return placementOf(v, cluster.NodeID(id), previous)
		})
	}
	a.ledger.Tick(now)
	a.announce(now)
	a.full.update(now, a.ledger.FullNode(now))
}

// placementOf returns the partitions in which a node votes, and whether it may return with its volume. A partition whose voters are
// unknown stays as in previous.
func placementOf(v *router.View, id cluster.NodeID, previous []uint32) (partitions []uint32, isMember bool) {
	for p := range uint32(v.Leaders.Count()) {
		voters := v.Leaders.Leadership(p).Voters
		votes := slices.ContainsFunc(voters, func(r cluster.Replica) bool { return r.Node == id })
		if votes || len(voters) == 0 && slices.Contains(previous, p) {
			partitions = append(partitions, p)
		}
	}
	return partitions, slices.ContainsFunc(v.Map.Members, func(m cluster.Member) bool { return m.ID == id && m.State != cluster.MemberLost })
}

// absentProblem returns the entry for NodeStatus.Problems if the limit of a node that is down blocks writes, or "".
func (a *admission) absentProblem() string {
	if v := a.ledger.FullNode(a.clock.Monotonic()); v.Absent {
		return "writes are refused because of another node. " + absentAdvice(v)
	}
	return ""
}

func absentAdvice(v capacity.Verdict) string {
	return fmt.Sprintf("Node %s is down, and would use %s of its %s limit when it returns: start it with more memory, remove it, "+
		"or delete keys.", v.Node, mebibytes(v.Used+v.Growth), mebibytes(v.Limit))
}

// fullnessLog logs when writes start and stop being refused for lack of memory.
type fullnessLog struct {
	logger *slog.Logger
	full   bool
	fullAt int64 // when a node was last seen full
}

// fullnessQuiet is how long memory must be available before that is logged, so that a node at its limit logs one line.
const fullnessQuiet = int64(5 * time.Second)

func (l *fullnessLog) update(now int64, v capacity.Verdict) {
	switch {
	case v.Outcome == capacity.Refuse:
		if !l.full {
			l.logger.Warn("refusing writes: a node has reached its memory limit; reads and deletes still work",
				"fullNode", v.Node, "down", v.Absent, "used", mebibytes(v.Used), "limit", mebibytes(v.Limit))
		}
		l.full, l.fullAt = true, now
	case l.full && now-l.fullAt >= fullnessQuiet:
		l.full = false
		l.logger.Info("accepting writes again: memory is available")
	}
}

func (a *admission) announce(now int64) {
	a.ledger.Announce(now, func(report []byte) { a.broadcast(peer.CapacityReport, report) })
}

// receive handles a peer's capacity report.
func (a *admission) receive(from cluster.NodeID, body []byte) {
	report, ok := capacity.Decode(body)
	if now := a.clock.Monotonic(); ok && a.ledger.Receive(now, string(from), report) {
		a.announce(now)
	}
}

// Account implements replica.Gate.
func (a *admission) Account(size capacity.Replica, garbage capacity.Garbage) capacity.Pressure {
	pressure, freed := a.ledger.Update(size, garbage)
	if a.spill != nil {
		a.spill()
	}
	if freed {
		a.announce(a.clock.Monotonic())
	}
	return pressure
}

// MayApply implements replica.Gate.
func (a *admission) MayApply(r *replica.Replica) bool {
	may := a.ledger.MayApply(a.clock.Monotonic())
	if !may {
		a.wakeLater(r)
	}
	return may
}

// ReserveLog implements replica.Gate.
func (a *admission) ReserveLog(bytes int64) bool { return a.volume.reserve(bytes) }

// ReleaseLog implements replica.Gate.
func (a *admission) ReleaseLog(bytes int64) { a.volume.reserved.Add(-bytes) }

// SnapshotFailed implements replica.Gate.
func (a *admission) SnapshotFailed(partition uint32, written int64, err error) {
	a.volume.snapshotFailed(partition, written, err)
}

// Fits implements replica.Gate.
func (a *admission) Fits(bytes int64) bool {
	u := a.ledger.Usage()
	return u.Limit == 0 || u.Live+u.Garbage+bytes+bytes/4 <= u.Limit // a quarter extra for the index
}

func (a *admission) wakeLater(r *replica.Replica) {
	if _, runs := a.waking.LoadOrStore(r, nil); !runs {
		a.afterFunc(admissionRetry, func() {
			a.waking.Delete(r)
			a.wake(r)
		})
	}
}

// refuse sets the call's error reply and returns true. A script is not refused, alone or in a transaction: it runs, and
// fails if it tries to add data.
func (a *admission) refuse(c *command.Call, v capacity.Verdict) bool {
	if v.Resource != capacity.Entry && c.Spec.RunsWhenFull(c.Args) {
		c.Args = c.Spec.ArgsWhenFull(c.Args, a.message(v))
		return false
	}
	a.setError(c, v)
	return true
}

func (a *admission) setError(c *command.Call, v capacity.Verdict) {
	c.Out.Reset()
	c.Out.Error(a.message(v))
}

// refuseEarly refuses a write before it is queued, for a leader whose log is full and may not take another entry.
func (a *admission) refuseEarly(partition uint32, c *command.Call) bool {
	if !c.NeedsCapacity() {
		return false
	}
	v := a.ledger.Check(a.clock.Monotonic(), capacity.Demand{Partition: partition}, capacity.Urgency{Since: a.clock.WallMillis()})
	return v.Outcome == capacity.Refuse && a.refuse(c, v)
}

// message returns the error reply for a refusal.
func (a *admission) message(v capacity.Verdict) string {
	switch {
	case v.MakingRoom:
		return fmt.Sprintf("%s timed out making room on node %s: the command was not executed", command.ClusterDown, v.Node)
	case v.Resource == capacity.Storage:
		return fmt.Sprintf("DISKFULL the volume of node %s is almost full: %s; reads and deletes still work", v.Node, diskAdvice(v))
	case v.Resource == capacity.Log:
		return fmt.Sprintf("DISKFULL the volume of node %s has no space for the log until a snapshot is written: try again, or enlarge "+
			"the volume; reads and deletes still work", v.Node)
	case v.Resource == capacity.Entry:
		return fmt.Sprintf("DISKFULL the volume of node %s has no space for a write of %s: send less data per command, "+
			"delete data in smaller batches, or enlarge the volume", v.Node, mebibytes(v.Growth))
	case v.Resource == capacity.Commit:
		return fmt.Sprintf("OOM the command writes %s to several partitions, and node %s has memory for %s: it was not executed; "+
			"write less data in one call, or give the keys a common {hash tag}", mebibytes(v.Growth), v.Node, mebibytes(v.Limit))
	case v.Resource == capacity.Working:
		return fmt.Sprintf("OOM the command needs about %s of memory while it runs, and node %s has %s for it: it was not executed; "+
			"let it work on less data, delete data, or give the nodes more memory", mebibytes(v.Growth), v.Node, mebibytes(v.Limit))
	case v.Resource == capacity.Pinned:
		return fmt.Sprintf("%s Node %s is writing a snapshot that holds %s, and its limit is %s: try again.",
			command.ErrOOM, v.Node, mebibytes(v.Used), mebibytes(v.Limit))
	case v.CannotSpill:
		return fmt.Sprintf("DISKFULL node %s has no space for more values on its volume, and its memory is full: delete data, or enlarge "+
			"the volume; reads and deletes still work", v.Node)
	case v.Absent:
		return command.ErrOOM + " " + absentAdvice(v)
	case !a.hasPeers():
		return command.ErrOOM // exactly as Redis
	case v.Used < v.Limit:
		return fmt.Sprintf("%s Node %s uses %s of its %s limit, and the command adds %s.",
			command.ErrOOM, v.Node, mebibytes(v.Used), mebibytes(v.Limit), mebibytes(v.Growth))
	}
	return fmt.Sprintf("%s Node %s uses %s of its %s limit.", command.ErrOOM, v.Node, mebibytes(v.Used), mebibytes(v.Limit))
}

// diskAdvice tells the operator how to free enough storage for writes to resume.
func diskAdvice(v capacity.Verdict) string {
	const unit = 1 << 20
	excess := v.Used + v.Growth - v.Limit + v.Limit/256
	if v.Limit <= v.Growth {
		if excess = 2*(v.Used+v.Growth) - v.Limit; excess >= v.Cold {
			return fmt.Sprintf("enlarge it or remove other files, to free at least %d MiB", excess/unit+1)
		}
	} else if v.Cold > 0 {
		excess *= 2 // a value in memory may take space in two snapshots, but a cold one takes it once
	}
	return fmt.Sprintf("delete at least %d MiB of the %s of data on it, or enlarge it", excess/unit+1, mebibytes(v.Used+v.Cold))
}

func mebibytes(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }
