package sim

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/mixed"
)

// Config describes a run. Equal configurations produce identical runs.
type Config struct {
	Seed     uint64
	Machines int
	// Zones is the number of zones, over which the machines are spread in turn. 0 means that they have none.
	Zones int `json:",omitempty"`
	// Partitions is spec.partitions. Replica sets may need more, and split and merge them when machines come and go.
	Partitions int
	Replicas   int // initial replication factor; faults may change it
	// Duration is the simulated time during which load and faults are applied.
	Duration time.Duration
	// FaultEvery is the approximate interval between faults.
	FaultEvery time.Duration
	// ReadIndex disables lease reads.
	ReadIndex bool
	// Interval acknowledges writes before they are synced. Processes may still be killed, but machines lose power only
	// all together and at most once; see powerLoss.
	Interval bool
	// Segment is the log segment size in bytes; 0 selects small segments. Starting a segment forces a sync, so Interval
	// has little effect with small ones.
	Segment int64 `json:",omitempty"`
	// Loads names the optional workloads to run; see workloads.
	Loads []string `json:",omitempty"`
	// Mixed adds the clients of package mixed, which speak the Redis protocol.
	Mixed bool `json:",omitempty"`
	// Bursts makes those clients send without pause while a partition is split, merged or moved, and read their own writes.
	Bursts bool `json:",omitempty"`
	// Search adds indexes, writers of documents and searches; see searchLoad.
	Search bool `json:",omitempty"`
	// Resends adds clients that time out and resend as libraries do, swaps of databases, and overload; see resendLoad.
	Resends bool `json:",omitempty"`
	// Beyond allows faults beyond what replication can repair. The coordinator must then report the data as lost.
	Beyond bool `json:",omitempty"`
	// Old starts the machines on a version that reads only formats.Minimum, until an "upgrade" fault upgrades them.
	Old bool `json:",omitempty"`
	// Cuts takes periodic consistent snapshots of the cluster, as backups do.
	Cuts bool `json:",omitempty"`
	// Splits raises spec.partitions to at least four times its initial value.
	Splits bool `json:",omitempty"`
	// Merges, with Splits, alternates between that value and the initial one.
	Merges bool `json:",omitempty"`
	// Fewest, with Merges, shrinks with the goal FewestPartitions instead. That also moves slots, and merges the initial partitions.
	Fewest bool `json:",omitempty"`
	// Scaling adds and removes machines often, and lets the partitions that this leaves merge soon.
	Scaling bool `json:",omitempty"`
	// Layouts keeps changing the layout of database 0.
	Layouts bool `json:",omitempty"`
	// Cache gives the nodes memory limits, and fills a database that has an eviction policy.
	Cache bool `json:",omitempty"`
	// Tiering gives the nodes so little memory that most values are cold.
	Tiering bool `json:",omitempty"`
	// SmallBlocks makes transactions stage even short values in several blocks.
	SmallBlocks bool `json:",omitempty"`
	// Restored starts the cluster from a backup.
	Restored bool `json:",omitempty"`
	// Standby adds a second cluster. It replaces the usual clients with pairLoad.
	Standby *Standby `json:",omitempty"`
	// Faults is the fault schedule. If nil, one is derived from Seed.
	Faults []Fault
	// Log, if not nil, receives a human-readable event log.
	Log io.Writer `json:"-"`
}

func (c *Config) blockBytes() int {
	if c.SmallBlocks && c.Layouts { // the simulation extends no deadlines, so all of database 0 must move within one
		return 1 << 10
	}
	if c.SmallBlocks {
		return 4
	}
	return 0
}

// Failure is an invariant violation.
type Failure struct {
	At      time.Duration
	Message string
}

// Result is the outcome of a run.
type Result struct {
	// CachedBytes is the size of the acknowledged writes to the cache; see Config.Cache.
	CachedBytes    int
	Config         Config // includes the fault schedule
	Failure        *Failure
	Trace          uint64 // hash of all events; equal for identical runs
	Simulated      time.Duration
	Events         int
	Faults         int // faults that took effect
	Pauses         int // process pauses in the middle of an event
	Operations     int
	Answered       int
	Lost           int // acknowledged writes legitimately lost in a power loss
	Checks         int // applied indexes that were compared
	LayoutChanges  int
	LayoutFaults   int // faults during a change of layout
	Snapshots      int // completed snapshots
	Merges         int // completed partition merges
	LoginsAccepted int
	LoginsRejected int
	BlockingPops   int                   // blocking calls that returned elements
	Blocked        []coordinator.Blocked // the coordinator's final blockers
	Recovery       time.Duration         // time from the last fault to full health
	TimeError      time.Duration         // the largest difference between the true time and one that a node has used
	Mixed          mixed.Summary
	Standby        StandbyResult
	Tiering        TieringResult
	Search         SearchResult
	Resends        ResendResult
	Availability   Availability
	// WatchedAfterGap counts the writes that the watchers had to receive, in a run in which they missed others.
	WatchedAfterGap int
	// MergeFaults counts the faults that took effect at each stage of a merge.
	MergeFaults [mergeAbsorbed]int
	// ReplyGaps is the longest interval between successful replies for each kind of operation.
	ReplyGaps map[string]time.Duration
}

// Random derives a configuration from seed.
func Random(seed uint64) Config {
	random := rand.New(rand.NewPCG(seed, 0xc0f16))
	replicas := []int{1, 2, 3, 3, 3, 3, 3, 5}[random.IntN(8)]
	c := Config{
		Seed:       seed,
		Machines:   max(replicas, 3+random.IntN(3)),
		Partitions: 1 << random.IntN(3),
		Replicas:   replicas,
		Interval:   random.IntN(6) == 0,
		Duration:   time.Duration(20+random.IntN(40)) * time.Second,
		FaultEvery: time.Duration(300+random.IntN(2000)) * time.Millisecond,
		ReadIndex:  random.IntN(4) == 0,
	}
	for _, l := range workloads {
		if random.IntN(2) == 0 {
			c.Loads = append(c.Loads, l.name)
		}
	}
	if c.Interval && random.IntN(3) > 0 {
		c.Loads = nil // these cannot be checked across a power loss
	}
	if c.Interval { // a power loss may discard part of a cross-partition transaction
		c.Loads = slices.DeleteFunc(c.Loads, func(l string) bool { return l == "wide" })
	}
	if c.Interval && random.IntN(2) == 0 {
		c.Segment = largeSegment
	}
	c.Cuts = random.IntN(2) == 0
	if random.IntN(2) == 0 {
		c.Zones = 3
	}
	if replicas <= 3 && random.IntN(4) == 0 { // two sets that share no machine
		c.Machines = 2 * replicas
	}
	c.Scaling = random.IntN(3) == 0
	return c
}

const (
	smallSegment = 32 << 10
	largeSegment = 1 << 20
)

// Run runs a cluster under load and faults, lets it recover, and checks the results.
func Run(c Config) Result {
	if c.Faults == nil {
		c.Faults = generateSchedule(c)
	}
	c.Segment = cmp.Or(c.Segment, smallSegment)
	e := newEngine(&c)
	defer e.seedCryptoRand()()
	if c.Standby != nil {
		return runPair(c, e)
	}
	w := newWorld(c, e, "")
	if c.Restored {
		w.createBackup()
	}
	w.startMachines()
	w.startOperator("operator")
	w.oracle.watch()
	w.clients.start()
	w.clients.startTransactors()
	w.clients.startWorkloads()
	w.watchers = &watchers{w: w, changes: map[stateKey]string{}, mergedAt: map[stateKey]bool{}}
	watches := !c.Search && !c.Resends // the watchers expect all changes to be in database 0
	if watches {
		w.watchers.start()
	}
	if c.Cuts {
		w.startSnapshotter()
	}
	if c.Layouts {
		w.layouts.next()
	}
	if c.Tiering {
		w.nextBallast(0, &w.clients.stopped)
	}
	if c.Mixed {
		w.mixed.start()
	}
	if c.Search {
		w.startSearches()
	}
	if c.Resends {
		w.resends.start()
	}
	for _, f := range c.Faults {
		w.at(int64(f.At), nil, func() { w.layouts.inject(f) })
	}
	w.runUntil(int64(c.Duration))
	recovery := w.heal()
	w.clients.stopped = true
	w.runUntil(w.now + int64(25*time.Second)) // longer than any call's timeout
	w.checkAnswered()
	w.mixed.readBack()
	w.searches.searchFinally()
	if c.Resends {
		w.resends.readBack()
	}
	w.oracle.inspect()
	w.awaitConvergence()
	w.clients.submitFinalStaleReads()
	if w.failure == nil {
		w.clients.check()
		w.clients.checkStaleReads()
		if watches {
			w.watchers.check(w.clients.ops)
		}
		w.snapshotter.check()
		w.blocking.check()
		w.backup.check()
		w.mixed.check()
		w.searches.check()
		w.resends.check()
	}
	failure, blocked, tiering := w.failure, w.blocked(), w.tieringResult()
	availability := w.availability()
	w.drain()
	r := Result{
		Config: c, Failure: failure, Trace: w.trace.Sum64(), Simulated: time.Duration(w.now), Events: w.count, Faults: w.faults, Pauses: w.pauses,
		TimeError: w.timeError, WatchedAfterGap: w.watchers.checkedAfterGap, LayoutFaults: w.layouts.faults,
		Operations: len(w.clients.ops), Checks: w.oracle.checks, LoginsAccepted: w.users.accepted, LoginsRejected: w.users.rejected,
		Snapshots: w.snapshotter.count(), BlockingPops: w.blocking.successfulPops(), Recovery: recovery, Blocked: blocked,
		ReplyGaps: w.clients.longestReplyGaps(), LayoutChanges: w.layouts.latest().Count, Tiering: tiering,
		Mixed: w.mixed.summary, CachedBytes: w.clients.cachedBytes, Merges: w.slotMap().Merges(), MergeFaults: w.merges.faults,
		Search: w.searches.summary(), Resends: w.resends.result, Availability: availability,
	}
	for _, o := range w.clients.ops {
		if o.outcome == answered {
			r.Answered++
			if o.lost {
				r.Lost++
			}
		}
	}
	return r
}

// partitionOf returns the partition of key according to the coordinator's map.
func (w *world) partitionOf(key string) uint32 {
	return w.slotMap().Owner(int(ring.Slot(w.layouts.stored(key))))
}

// slotMap returns the partitions according to the coordinator's map.
func (w *world) slotMap() *ring.SlotMap {
	if m := w.store.record.Map; m != nil {
		return m.SlotMap()
	}
	return ring.NewSlotMap(w.config.Partitions, ring.History{})
}

// recoveryTimeout is how long the cluster may take to recover after the last fault is injected. It allows for long
// faults to end and for replicas to be rebuilt one at a time.
const recoveryTimeout = 3 * time.Minute

// endFaults repairs the network and the disks, and makes sure that there is a coordinator.
func (w *world) endFaults() {
	clear(w.network.blockedUntil)
	w.network.dropRate, w.network.reorderRate = 0, 0
	for _, m := range w.machines {
		m.fs.SetSize(unlimitedDisk)
		m.fs.Heal()
		m.diskSlowdown, m.hungUntil = 1, 0
		m.readsHangUntil, m.throttledUntil = 0, 0
		if p := m.process; p != nil {
			p.pauseCountdown = 0
		}
	}
	if len(w.operators) == 0 {
		w.startOperator("operator-at-last")
	}
}

// restartAll starts the machines that are down.
func (w *world) restartAll() {
	for _, m := range w.machines {
		if m.process != nil && m.process.dead {
			m.process = nil
		}
		m.start()
	}
}

// heal ends all faults, waits until the cluster is healthy and serving, and returns how long that took.
func (w *world) heal() time.Duration {
	from, why := w.now, ""
	w.endFaults()
	for w.failure == nil && w.now-from < int64(recoveryTimeout) {
		w.restartAll()
		w.runUntil(w.now + int64(500*time.Millisecond))
		why = cmp.Or(w.oracle.unhealthyReason(), w.unmergedReason(), w.unconvergedReason())
		if why != "" {
			if w.config.Beyond && w.reportsDataLoss() {
				w.checkIntactPartitions()
				return time.Duration(w.now - from)
			}
			continue
		}
		before := len(w.clients.ops)
		w.runUntil(w.now + int64(time.Second))
		for _, o := range w.clients.ops[before:] {
			if o.outcome == answered && w.oracle.unhealthyReason() == "" {
				return time.Duration(w.now - from)
			}
		}
		why = "no call succeeds"
	}
	if len(w.operators) > 0 {
		last := &w.operators[len(w.operators)-1].last
		why += fmt.Sprintf("; the coordinator's map has revision %d, and it reports: %s %q %v",
			last.Revision, last.Progress.Splitting, last.Notes, last.Blocked)
	}
	w.fail("not healthy %v after the last fault: %s", recoveryTimeout, why)
	return time.Duration(w.now - from)
}

// blocked returns the blockers reported by the newest coordinator.
func (w *world) blocked() []coordinator.Blocked {
	if len(w.operators) == 0 {
		return nil
	}
	return w.operators[len(w.operators)-1].last.Blocked
}

// reportsDataLoss reports whether the coordinator has declared data or a quorum lost.
func (w *world) reportsDataLoss() bool {
	return slices.ContainsFunc(w.blocked(), func(b coordinator.Blocked) bool {
		return b.Reason == coordinator.ReasonDataLost || b.Reason == coordinator.ReasonQuorumLost
	})
}

// checkIntactPartitions verifies that partitions with all their replicas still accept writes.
func (w *world) checkIntactPartitions() {
	w.runUntil(w.now + int64(10*time.Second))
	writes := map[uint32]*operation{}
	for n := keyCount; len(writes) < w.slotMap().Partitions(); n++ { // a small partition may have none of the clients' keys
		key := "register" + strconv.Itoa(n)
		if writes[w.partitionOf(key)] != nil {
			continue
		}
		o := w.clients.newOp(0, key, "SET", true)
		writes[w.partitionOf(key)] = o
		w.clients.submit(w.machines[0].process, []*operation{o}, func() {})
	}
	w.runUntil(w.now + int64(10*time.Second))
	for p, copies := range w.oracle.runningReplicas() {
		if copies == w.replicas && writes[p].outcome != answered {
			w.fail("partition %d is fully replicated but accepts no writes", p)
		}
	}
}

// awaitConvergence waits until all replicas are identical, which must happen soon after the load stops.
func (w *world) awaitConvergence() {
	why := ""
	for range 50 {
		if why = cmp.Or(w.oracle.divergence(), w.users.divergence()); why == "" || w.failure != nil {
			return
		}
		w.runUntil(w.now + int64(100*time.Millisecond))
	}
	w.fail("without load, %s", why)
}

// drain lets the coordinators' goroutines and the processes' coroutines exit.
func (w *world) drain() {
	for _, o := range slices.Clone(w.operators) {
		o.crash()
	}
	for _, m := range w.machines {
		if m.process != nil && !m.process.dead {
			m.process.kill()
		}
	}
	w.failure = nil
	w.runUntil(w.now + int64(5*time.Second))
}

// addMachine adds a machine with an empty volume.
func (w *world) addMachine() *machine {
	random := w.random("machines")
	m := &machine{
		w: w, name: cmp.Or(w.name, "n") + strconv.Itoa(len(w.machines)), fs: crashfs.New(), diskSlowdown: 1,
		// Any two clocks drift apart by at most 10%, the most that leases tolerate.
		clockRate: 0.955 + 0.09*random.Float64(), clockOffset: random.Int64N(2000) - 1000,
	}
	if w.config.Zones > 0 {
		m.zone = "zone" + strconv.Itoa(len(w.machines)%w.config.Zones)
	}
	// Otherwise a key that a search wrongly returns would be deleted before it has expired by every clock, and the time of an entry would
	// not show that it was proposed too late.
	if w.config.Search || w.config.Resends {
		m.clockOffset /= 200
	}
	w.machines = append(w.machines, m)
	w.recordClockOffset(m)
	return m
}
