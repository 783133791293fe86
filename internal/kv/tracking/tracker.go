package tracking

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/budget"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Source is the node whose clients track.
type Source interface {
	// Submit executes calls; see resp.Backend.
	Submit(calls []*command.Call)
	// Division returns which partition has which slots; nil before the node is in a cluster.
	Division() *ring.Division
	// Reached returns a revision that a partition's state has reached; 0 if that is not known.
	Reached(partition uint32) uint64
}

// Tracker remembers what the clients of a node have read. Any goroutine may call it.
type Tracker struct {
	source Source
	start  time.Time
	budget *budget.Budget // nil: the table is not charged

	mu         sync.Mutex
	clients    map[*Client]struct{}
	prefixes   map[string][]*Client // of those that want to hear of all keys with a prefix
	partitions map[uint32]*partition
	keys       int // remembered in all partitions
	most       int // 0: any number
	scripts    int // running calls that may read undeclared keys
	left       bool
	sweptAt    time.Duration
	looks      bool // the goroutine runs that looks after the proofs
	division   *ring.Division
	owners     *[ring.Slots]uint16 // of that
	followed   int                 // how many partitions there were at the last look
}

// New makes a tracker. It does nothing while it has no clients.
func New(source Source) *Tracker {
	return &Tracker{
		source: source, start: time.Now(), most: DefaultKeys,
		clients: map[*Client]struct{}{}, prefixes: map[string][]*Client{}, partitions: map[uint32]*partition{},
	}
}

// now is the time on the monotonic clock.
func (t *Tracker) now() time.Duration { return time.Since(t.start) }

// Options of a client.
type Options struct {
	// NoLoop: not of the changes that it makes itself.
	NoLoop bool
	// Tell tells it to forget keys; nil: all. It comes on any goroutine and must not block.
	Tell func(keys []string)
}

// Client is a connection that tracks.
type Client struct {
	tracker *Tracker
	Options

	// Guarded by the tracker's lock.

	left     bool
	prefixes []string          // it hears of all keys that begin so, and what it reads is not remembered
	since    map[uint32]uint64 // revisions of partitions up to which changes are none of its business
	era      uint32            // raised when it forgets all: what was remembered before counts no more
	cleared  time.Duration     // when that was
	owed     bool              // it has to do so once more
	own      own
}

// Add makes somebody a client of the tracker.
func (t *Tracker) Add(o Options) *Client {
	c := &Client{tracker: t, Options: o, cleared: -Bound}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clients[c] = struct{}{}
	if !t.looks {
		t.looks = true
		go t.look()
	}
	return c
}

// Listen has a client hear of all keys that begin with one of the prefixes from now on, and of those
// that it had before, if there were any. It waits for the leaders of all partitions, for a moment.
func (c *Client) Listen(prefixes []string) {
	t := c.tracker
	now := &Call{}
	spec, args := operations.CountKeys()
	call := command.NewCall(spec, args, 2)
	call.Witness, call.Deadline = now, time.Now().Add(answerTime)
	t.source.Submit([]*command.Call{call})
	call.Wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.left {
		return
	}
	// Some may not have answered. Then it hears of changes that were made before.
	if d := t.source.Division(); d != nil {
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
	c.hear(prefixes)
}

// hear changes of which keys a client hears.
func (c *Client) hear(prefixes []string) {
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

// Change gives a client other options. What it has read stays remembered.
func (c *Client) Change(o Options) {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.Options = o
}

// Remove ends the tracking.
func (c *Client) Remove() {
	t := c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	c.left, t.left = true, true
	delete(t.clients, c)
	c.hear(nil)
	c.Options = Options{Tell: func([]string) {}} // calls may be under way yet
	if len(t.clients) == 0 {
		t.sweep()
	}
}

// forgetAll tells a client to forget everything, at once or soon: when all keys are deleted each
// partition says so.
func (c *Client) forgetAll(now time.Duration) {
	if c.owed = now-c.cleared < lookEvery; !c.owed {
		c.forgetNow(now)
	}
}

func (c *Client) forgetNow(now time.Duration) {
	c.cleared, c.owed = now, false
	c.era++
	c.Tell(nil)
}

// SetMost changes how many keys are remembered; 0: any number.
func (t *Tracker) SetMost(keys int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.most = keys
	t.makeRoom()
}

// Counts are what there is to say about a tracker.
type Counts struct{ Clients, Keys, Items, Prefixes, Most int }

// Counts returns how much is remembered: items are pairs of a key and a client.
func (t *Tracker) Counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := Counts{Clients: len(t.clients), Keys: t.keys, Prefixes: len(t.prefixes), Most: t.most}
	for _, p := range t.partitions {
		for _, readers := range p.keys {
			c.Items += len(readers)
		}
	}
	return c
}

// look sees to it that nobody keeps what may be too old. It ends with the last client.
func (t *Tracker) look() {
	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for range ticker.C {
		if !t.lookOnce() {
			return
		}
	}
}

func (t *Tracker) lookOnce() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	t.noteSplits(now)
	for _, p := range t.partitions {
		if now-max(p.proven, p.lost) > patience {
			t.lose(p, unknown)
		}
	}
	for c := range t.clients {
		if c.owed {
			c.forgetAll(now)
		}
		c.tellOverdue(now)
	}
	if t.left && now-t.sweptAt > sweepEvery {
		t.sweep()
	}
	t.looks = len(t.clients) > 0
	return t.looks
}

// sweep forgets what those have read who have left.
func (t *Tracker) sweep() {
	t.left, t.sweptAt = false, t.now()
	for _, p := range t.partitions {
		for key, readers := range p.keys {
			t.keep(p, key, slices.DeleteFunc(readers, func(r reader) bool { return r.client.left }))
		}
	}
}

func (t *Tracker) partitionOf(key []byte) uint32 {
	d := t.source.Division()
	if d == nil {
		return 0
	}
	if t.division != d {
		t.division, t.owners = d, ring.Owners(d.Ranges)
	}
	return uint32(t.owners[ring.Slot(key)])
}

// noteSplits has clients forget everything when a partition was split: what they have of it changes elsewhere now.
func (t *Tracker) noteSplits(now time.Duration) {
	d := t.source.Division()
	if d == nil || d.Partitions() == t.followed {
		return
	}
	if t.followed != 0 {
		for c := range t.clients {
			c.forgetAll(now)
		}
	}
	t.followed = d.Partitions()
	if len(t.prefixes) > 0 {
		for _, p := range d.InOrder() {
			t.followFrom(p, 0)
		}
	}
}
