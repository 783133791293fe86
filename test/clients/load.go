// Package clients is clients of all kinds, for clusters of which something breaks all the
// time: they read, write, count, compare and set, and run transactions, take note of what
// they were answered, and have it judged.
package clients

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/history"
)

const (
	clientCount = 12
	// operationsEvery is how long a client rests after an operation, on the average.
	operationsEvery = 30 * time.Millisecond
	// activeGroups are under load at a time. A group takes a bounded part in the run, so
	// that its history can be judged: the search takes the longer the more outcomes in it
	// are unknown.
	activeGroups    = 24
	groupOperations = 250
	groupUnknowns   = 6
)

// Cluster is what clients have to know of the cluster that they talk to.
type Cluster struct {
	Partitions int
	// Addresses returns where clients may turn to at this moment.
	Addresses func() []localcluster.Addresses
	// Reach returns how to get to the address that a client was sent to with MOVED; nil
	// if that leads there itself.
	Reach func(address string) string
	// Now is the time since the run began.
	Now func() time.Duration
	// Problem is told of every promise that was broken.
	Problem func(format string, args ...any)
}

// Load is the clients, and what they did and saw.
type Load struct {
	// Outages are the times without a success. The faults that may have caused them are
	// noted there by whoever makes them.
	Outages Outages

	cluster Cluster
	seed    uint64
	serial  atomic.Int64 // makes every written value unique

	gate sync.RWMutex // held for writing while the clients rest

	mu      sync.Mutex
	groups  []*group       // all that were not judged yet; guarded by mu
	active  []*group       // guarded by mu
	counts  map[tally]int  // guarded by mu
	refused map[string]int // why; guarded by mu
	made    int            // groups, ever; guarded by mu

	judged Judged // guarded by mu
}

// Judged counts what has been judged.
type Judged struct{ Histories, Operations int }

// tally is what operations are counted by.
type tally struct {
	kind    string
	outcome history.Outcome
}

// group is keys with one hash tag. Operations on them may be atomic together, and so
// they are judged together. It has two registers (a, b) and two counters (c, d).
type group struct {
	tag       string
	partition uint32

	mu         sync.Mutex
	operations []*history.Operation // guarded by mu
	unknowns   int                  // guarded by mu
}

func (g *group) key(name string) string { return "{" + g.tag + "}" + name }

func (g *group) keys() []string { return []string{g.key("a"), g.key("b"), g.key("c"), g.key("d")} }

// add takes note of an operation, and tells whether the group has had its part.
func (g *group) add(o *history.Operation) (done bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.operations = append(g.operations, o)
	if o.Outcome == history.Unknown && o.Writes() {
		g.unknowns++
	}
	return len(g.operations) >= groupOperations || g.unknowns >= groupUnknowns
}

// New returns clients whose choices seed decides about.
func New(cluster Cluster, seed uint64) *Load {
	l := &Load{cluster: cluster, seed: seed, counts: map[tally]int{}, refused: map[string]int{}}
	for range activeGroups {
		l.active = append(l.active, l.newGroup())
	}
	return l
}

// newGroup makes a group; the caller holds mu.
func (l *Load) newGroup() *group {
	tag := "g" + strconv.Itoa(l.made)
	l.made++
	g := &group{tag: tag, partition: ring.Partition(ring.Slot([]byte("{"+tag+"}")), l.cluster.Partitions)}
	l.groups = append(l.groups, g)
	return g
}

// retire puts a new group in the place of one that has had its part.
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

// Run works until ctx ends.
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
				case <-time.After(time.Duration(w.random.ExpFloat64() * float64(operationsEvery))):
				}
			}
		})
	}
	all.Wait()
}

// rest makes all clients finish what they do, and wait until the returned function is
// called.
func (l *Load) rest() (goOn func()) {
	l.gate.Lock()
	return l.gate.Unlock
}

// note counts an operation and adds it to its history.
func (l *Load) note(kind string, g *group, o *history.Operation) {
	if len(o.Commands) > 0 && g.add(o) {
		l.retire(g)
	}
	l.Outages.note(kind, g.partition, time.Duration(o.Call), time.Duration(o.Return), o.Outcome == history.Answered)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[tally{kind, o.Outcome}]++
	if o.Outcome == history.Refused {
		l.refused[reason(o.Reply)]++
	}
}

// reason is the kind of a refusal: the first word of a Redis error, the status of an HTTP
// answer, or all of what a client says itself.
func reason(reply string) string {
	if text, fromServer := strings.CutPrefix(reply, "-"); fromServer {
		reply, _, _ = strings.Cut(text, " ")
	}
	why, _, _ := strings.Cut(reply, ":")
	return strings.TrimSpace(why)
}
