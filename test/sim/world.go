// Package sim is a deterministic simulation of whole clusters, driven by one goroutine and one seed. It runs the real
// node, including its log, replicas, routing and wire encodings, and the real coordinator. Only the clock, network and
// disk are simulated, so hours pass in minutes, faults can strike at any point, and every failure is reproducible.
package sim

import (
	"math/rand/v2"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// world is one cluster, with its clients and checks.
type world struct {
	*engine
	name     string // "" unless the run has two clusters
	site     *site  // nil unless it has
	config   Config
	replicas int // the desired replication factor

	machines    []*machine
	network     *network
	clients     *clients
	watchers    *watchers
	users       *users
	snapshotter *snapshotter // nil unless Config.Cuts is set
	blocking    *blockingLoad
	mixed       *mixedLoad
	resends     *resendLoad
	searches    *searchLoad // nil unless Config.Search is set
	layouts     *layouts
	oracle      *oracle
	operators   []*operator
	store       *recordStore
	backup      *memBackup // nil unless Config.Restored is set
	faults      int        // faults that took effect
	pauses      int        // process pauses in the middle of an event
	tiering     TieringResult
	merges      mergeDriver
	calls       []*openCall
	health      healthReport
	// compactsRarely keeps the default intervals between snapshots.
	compactsRarely bool
	// membersChanged, if not nil, runs once when a membership change has been applied.
	membersChanged func()
}

func newWorld(c Config, e *engine, name string) *world {
	w := &world{engine: e, name: name, config: c, replicas: c.Replicas}
	w.network = &network{w: w, blockedUntil: map[[2]string]int64{}}
	w.clients = &clients{w: w, byToken: map[string]*operation{}, versions: map[version]string{}}
	w.oracle = newOracle(w)
	w.users = &users{w: w, deletedAt: map[string]int64{}, connectedSince: map[string]int64{}}
	w.blocking = &blockingLoad{w: w, queues: newQueues()}
	w.mixed = &mixedLoad{w: w}
	w.resends = &resendLoad{w: w, lockedAfter: map[string]int64{}, seenLocks: map[heldLock]bool{}}
	w.store = &recordStore{record: &coordinator.Record{}}
	w.layouts = &layouts{w: w, applied: map[uint32]int{}, writtenAt: map[string]int64{}}
	return w
}

// startMachines starts the initial machines.
func (w *world) startMachines() {
	for range w.config.Machines {
		m := w.addMachine()
		m.oldVersion = w.config.Old
		m.start()
	}
}

// random returns the cluster's random source for a purpose.
func (w *world) random(purpose string) *rand.Rand { return w.stream(w.name + purpose) }

// clientRandom returns a client's random source.
func (w *world) clientRandom(client int) *rand.Rand {
	return w.random("client " + strconv.Itoa(client))
}
