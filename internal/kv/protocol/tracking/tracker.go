package tracking

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// Source is the node that a Tracker gets changes from.
type Source interface {
	// Submit executes calls; see resp.Backend.
	Submit(calls []*command.Call)
	// SlotMap returns the assignment of slots to partitions, or nil before the node has joined a cluster.
	SlotMap() *ring.SlotMap
	// Reached returns a lower bound on a partition's revision, or 0 if none is known.
	Reached(partition uint32) uint64
}

// Tracker tracks the keys that a node's clients have read. It is safe for concurrent use.
type Tracker struct {
	source Source
	start  time.Time
	budget *budget.Budget // nil if the table is not charged

	mu         sync.Mutex
	clients    map[*Client]struct{}
	prefixes   map[string][]*Client // clients in broadcast mode
	partitions map[uint32]*partition
	keys       int // tracked keys in all partitions
	maxKeys    int // 0 means no limit
	scripts    int // running calls that may read undeclared keys
	needsSweep bool
	sweptAt    time.Duration
	checking   bool // checkLoop is running
	slotMap    *ring.SlotMap
	owners     *[ring.Slots]uint16 // partition of each slot in slotMap
	followed   int                 // at the last check: a number that every split or merge increases
}

// New returns a Tracker, which is idle while it has no clients.
func New(source Source) *Tracker {
	return &Tracker{
		source: source, start: time.Now(), maxKeys: DefaultKeys,
		clients: map[*Client]struct{}{}, prefixes: map[string][]*Client{}, partitions: map[uint32]*partition{},
	}
}

// now returns the monotonic time since the tracker was created.
func (t *Tracker) now() time.Duration { return time.Since(t.start) }

// Options configures a Client.
type Options struct {
	// NoLoop suppresses invalidations for the client's own writes.
	NoLoop bool
	// Invalidate tells the client to drop keys from its cache, or all keys if keys is nil. It may be called on any
	// goroutine and must not block.
	Invalidate func(keys []string)
	// MaySee, if set, reports whether a client in broadcast mode may learn the name of a key. The rules for Invalidate apply.
	MaySee func(database int, key []byte) bool
}

// Client is a connection with tracking enabled.
type Client struct {
	tracker *Tracker
	Options

	// Guarded by the tracker's lock.

	removed    bool
	prefixes   []string          // broadcast mode: all matching keys are reported, and reads are not kept
	since      map[uint32]uint64 // per partition, changes up to this revision predate the subscription
	generation uint32            // incremented by each flush, which obsoletes earlier table entries
	cleared    time.Duration     // time of the last flush
	flushDue   bool              // a rate-limited flush is pending
	own        ownWrites
}

// Add registers a new client.
func (t *Tracker) Add(o Options) *Client {
	c := &Client{tracker: t, Options: o, cleared: -Bound}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clients[c] = struct{}{}
	if !t.checking {
		t.checking = true
		go t.checkLoop()
	}
	return c
}

// Listen puts the client in broadcast mode for the given prefixes, which replace any earlier ones. It blocks briefly to
// get the current revision from each partition's leader.
func (c *Client) Listen(prefixes []string) {
	t := c.tracker
	now := &Call{}
	spec, args := operations.CountKeys()
	call := command.NewCall(spec, args, 2)
	call.Observer, call.Deadline = now, time.Now().Add(replyTimeout)
	t.source.Submit([]*command.Call{call})
	call.Wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.removed {
		return
	}
	// For partitions that did not reply, the client may also be notified of earlier changes.
	if d := t.source.SlotMap(); d != nil {
		for _, p := range d.InOrder() {
			t.followFrom(p, now.at(p).After)
		}
	}
	if c.since == nil {
		c.since = map[uint32]uint64{}
		for _, s := range now.seen {
			c.since[s.partition] = s.After
		}
	}
	c.setPrefixes(prefixes)
}

// setPrefixes replaces the client's broadcast prefixes.
func (c *Client) setPrefixes(prefixes []string) {
	t := c.tracker
	for _, prefix := range c.prefixes {
		others := slices.DeleteFunc(t.prefixes[prefix], func(o *Client) bool { return o == c })
		if t.prefixes[prefix] = others; len(others) == 0 {
			delete(t.prefixes, prefix)
		}
	}
	c.prefixes = prefixes
	for _, prefix := range prefixes {
		t.prefixes[prefix] = append(t.prefixes[prefix], c)
	}
}

// SetOptions replaces the client's options. Keys that it has read stay tracked.
func (c *Client) SetOptions(o Options) {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.Options = o
}

// Remove stops tracking for the client.
func (c *Client) Remove() {
	t := c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	c.removed, t.needsSweep = true, true
	delete(t.clients, c)
	c.setPrefixes(nil)
	c.Options = Options{Invalidate: func([]string) {}} // calls may still be in flight
	if len(t.clients) == 0 {
		t.sweep()
	}
}

// requestFlush tells the client to flush its cache, now or at a later check. Flushes are rate-limited because deleting
// all keys triggers one per partition.
func (c *Client) requestFlush(now time.Duration) {
	if c.flushDue = now-c.cleared < checkInterval; !c.flushDue {
		c.flushNow(now)
	}
}

func (c *Client) flushNow(now time.Duration) {
	c.cleared, c.flushDue = now, false
	c.generation++
	c.Invalidate(nil)
}

// SetMaxKeys sets the limit on tracked keys; 0 means no limit.
func (t *Tracker) SetMaxKeys(keys int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.maxKeys = keys
	t.evict()
}

// Counts holds a tracker's statistics.
type Counts struct{ Clients, Keys, Items, Prefixes, MaxKeys int }

// Counts returns the current statistics. An item is a pair of a key and a client.
func (t *Tracker) Counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := Counts{Clients: len(t.clients), Keys: t.keys, Prefixes: len(t.prefixes), MaxKeys: t.maxKeys}
	for _, p := range t.partitions {
		for _, readers := range p.keys {
			c.Items += len(readers)
		}
	}
	return c
}

// checkLoop periodically flushes caches that may be stale. It exits when the last client is removed.
func (t *Tracker) checkLoop() {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for range ticker.C {
		if !t.check() {
			return
		}
	}
}

func (t *Tracker) check() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	t.checkSplits(now)
	for _, p := range t.partitions {
		if now-max(p.syncedAt, p.flushedAt) > syncTimeout {
			t.invalidateAll(p, unknown)
		}
	}
	for c := range t.clients {
		if c.flushDue {
			c.requestFlush(now)
		}
		c.flushOverdue(now)
	}
	if t.needsSweep && now-t.sweptAt > sweepInterval {
		t.sweep()
	}
	t.checking = len(t.clients) > 0
	return t.checking
}

// sweep deletes the table entries of removed clients.
func (t *Tracker) sweep() {
	t.needsSweep, t.sweptAt = false, t.now()
	for _, p := range t.partitions {
		for key, readers := range p.keys {
			t.setReaders(p, key, slices.DeleteFunc(readers, func(r reader) bool { return r.client.removed }))
		}
	}
}

func (t *Tracker) partitionOf(key []byte) uint32 {
	d := t.source.SlotMap()
	if d == nil {
		return 0
	}
	if t.slotMap != d {
		t.slotMap, t.owners = d, ring.Owners(d.Ranges)
	}
	return uint32(t.owners[ring.Slot(key)])
}

// checkSplits flushes all caches after a split or merge, because some cached keys now change in another partition.
func (t *Tracker) checkSplits(now time.Duration) {
	d := t.source.SlotMap()
	if d == nil || d.Partitions()+2*d.Merges() == t.followed {
		return
	}
	if t.followed != 0 {
		for c := range t.clients {
			c.requestFlush(now)
		}
	}
	t.followed = d.Partitions() + 2*d.Merges()
	if len(t.prefixes) > 0 {
		for _, p := range d.InOrder() {
			t.followFrom(p, 0)
		}
	}
}
