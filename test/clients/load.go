// Package clients generates load for clusters under fault injection. Its clients run reads, writes, increments,
// compare-and-set operations and transactions, record the replies, and check the histories for linearizability.
package clients

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/history"
)

const (
	clientCount = 12
	// meanThinkTime is the mean pause between a client's operations.
	meanThinkTime = 30 * time.Millisecond
	// activeGroups is the number of groups under load at a time. A group is retired after groupOperations operations or
	// groupUnknowns unknown outcomes. This keeps its history checkable, since every unknown outcome lengthens the
	// search.
	activeGroups    = 24
	groupOperations = 250
	groupUnknowns   = 6
)

// Cluster describes the cluster under test.
type Cluster struct {
	Partitions int
	// Addresses returns the current addresses of the nodes.
	Addresses func() []localcluster.Addresses
	// MapAddress translates the address in a MOVED redirect to one that the client can reach. If nil, the address is
	// used as it is.
	MapAddress func(address string) string
	// Now returns the time since the start of the run.
	Now func() time.Duration
	// Problem is called for every invariant violation.
	Problem func(format string, args ...any)
}

// Load is a set of clients and their recorded histories.
type Load struct {
	// Outages tracks the periods without a successful operation. The caller records the faults that it injects there.
	Outages Outages

	cluster Cluster
	seed    uint64
	serial  atomic.Int64 // makes every written value unique

	gate sync.RWMutex // held for writing while the clients are paused

	mu         sync.Mutex
	groups     []*group         // groups not yet checked; guarded by mu
	active     []*group         // guarded by mu
	counts     map[countKey]int // guarded by mu
	refused    map[string]int   // rejections by reason; guarded by mu
	groupCount int              // groups created so far; guarded by mu

	stats CheckStats // guarded by mu
}

// CheckStats counts the histories and operations that were checked.
type CheckStats struct{ Histories, Operations int }

// countKey is the key by which operations are counted.
type countKey struct {
	kind    string
	outcome history.Outcome
}

// group is a set of keys with one hash tag: two registers (a, b) and two counters (c, d). An operation may touch
// several of them atomically, so they share one history.
type group struct {
	tag       string
	partition uint32

	mu         sync.Mutex
	operations []*history.Operation // guarded by mu
	unknowns   int                  // guarded by mu
}

func (g *group) key(name string) string { return "{" + g.tag + "}" + name }

func (g *group) keys() []string { return []string{g.key("a"), g.key("b"), g.key("c"), g.key("d")} }

// add records an operation and reports whether the group should be retired.
func (g *group) add(o *history.Operation) (done bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.operations = append(g.operations, o)
	if o.Outcome == history.Unknown && o.Writes() {
		g.unknowns++
	}
	return len(g.operations) >= groupOperations || g.unknowns >= groupUnknowns
}

// New returns a Load whose random choices are determined by seed.
func New(cluster Cluster, seed uint64) *Load {
	l := &Load{cluster: cluster, seed: seed, counts: map[countKey]int{}, refused: map[string]int{}}
	for range activeGroups {
		l.active = append(l.active, l.newGroup())
	}
	return l
}

// newGroup creates a group. The caller must hold mu.
func (l *Load) newGroup() *group {
	tag := "g" + strconv.Itoa(l.groupCount)
	l.groupCount++
	g := &group{tag: tag, partition: ring.Partition(ring.Slot([]byte("{"+tag+"}")), l.cluster.Partitions)}
	l.groups = append(l.groups, g)
	return g
}

// retire replaces g with a new group.
func (l *Load) retire(g *group) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, x := range l.active {
		if x == g {
			l.active[i] = l.newGroup()
		}
	}
}

func (l *Load) pick(n int) *group {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.active[n%len(l.active)]
}

// Run generates load until ctx is done.
func (l *Load) Run(ctx context.Context) {
	var all sync.WaitGroup
	for i := range clientCount {
		all.Go(func() {
			w := &worker{load: l, number: i, random: rand.New(rand.NewPCG(l.seed, uint64(i))), connections: newConnections()}
			defer func() { w.connections.close() }()
			for ctx.Err() == nil {
				l.gate.RLock()
				w.next()
				l.gate.RUnlock()
				select {
				case <-ctx.Done():
				case <-time.After(time.Duration(w.random.ExpFloat64() * float64(meanThinkTime))):
				}
			}
		})
	}
	all.Wait()
}

// pause waits for in-flight operations and blocks all clients until the returned function is called.
func (l *Load) pause() (resume func()) {
	l.gate.Lock()
	return l.gate.Unlock
}

// record counts an operation and adds it to its group's history.
func (l *Load) record(kind string, g *group, o *history.Operation) {
	if len(o.Commands) > 0 && g.add(o) {
		l.retire(g)
	}
	l.Outages.record(kind, g.partition, time.Duration(o.Call), time.Duration(o.Return), o.Outcome == history.Answered)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[countKey{kind, o.Outcome}]++
	if o.Outcome == history.Refused {
		l.refused[reason(o.Reply)]++
	}
}

// reason classifies a rejection by the first word of a Redis error, the status of an HTTP response, or the client's own
// message.
func reason(reply string) string {
	if text, fromServer := strings.CutPrefix(reply, "-"); fromServer {
		reply, _, _ = strings.Cut(text, " ")
	}
	why, _, _ := strings.Cut(reply, ":")
	return strings.TrimSpace(why)
}
