package tracking

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// partition holds the tracked keys of one partition and the position in its changes. It is guarded by the tracker's
// lock.
type partition struct {
	number uint32
	keys   map[string][]reader
	// All changes from startRevision up to position have been received. Both are unknown until started is set.
	position, begin uint64
	begun           bool
	// All writes acknowledged before syncedAt have been received. flushedAt is when clients were last told to flush
	// because changes may have been missed.
	proven, lost time.Duration
	needed       time.Duration // when a client last needed this partition
	recent       recentChanges
}

// reader is a client that has read a key, or is about to.
type reader struct {
	client *Client
	era    uint32
	// cached is set if the client may have a value, which it read at revision.
	has      bool
	revision uint64
	// reading is the number of reads in flight, and changed is the newest change received since the first of them
	// started.
	reading int
	changed uint64
	// startedEarly is set if one of those reads started before the partition's startRevision was known.
	blind bool
}

// unknown is the revision used for changes that may have been missed.
const unknown = math.MaxUint64

func (r *reader) holds() bool { return r.has && r.era == r.client.era && !r.client.left }

// setReaders stores the readers of a key, and deletes the key if there are none.
func (t *Tracker) keep(p *partition, key string, readers []reader) {
	before, was := p.keys[key]
	t.charge(key, before, readers)
	switch {
	case len(readers) > 0:
		p.keys[key] = readers
		if !was {
			t.keys++
		}
	case was:
		delete(p.keys, key)
		t.keys--
	}
}

// applyChange sends invalidations to the readers of a changed key, and removes those that no longer need tracking.
func (t *Tracker) change(p *partition, key string, revision uint64) {
	readers, there := p.keys[key]
	if !there {
		return
	}
	kept := readers[:0]
	for _, r := range readers {
		if r.reading > 0 {
			r.changed = max(r.changed, revision)
		}
		if r.holds() && revision > r.revision {
			if r.client.isOwn(p, key, revision) {
				r.revision = revision
			} else {
				r.has = false
				r.client.Tell([]string{name(key)})
			}
		}
		if !r.client.left && (r.holds() || r.reading > 0) {
			kept = append(kept, r)
		}
	}
	t.keep(p, key, kept)
}

// userKey converts a stored key name to the name that clients see.
func name(stored string) string {
	_, n := ring.Named([]byte(stored))
	return string(n)
}

// invalidateAll flushes the cache of every client that may hold a value of p from before revision.
func (t *Tracker) lose(p *partition, revision uint64) {
	now := t.now()
	if revision == unknown {
		p.lost = now
	}
	losers := map[*Client]bool{}
	for key, readers := range p.keys {
		kept := readers[:0]
		for _, r := range readers {
			if r.holds() && r.revision < revision {
				losers[r.client] = true
				r.has = false
			}
			r.changed = max(r.changed, revision)
			if r.holds() || r.reading > 0 && !r.client.left {
				kept = append(kept, r)
			}
		}
		t.keep(p, key, kept)
	}
	for c := range t.clients {
		if losers[c] || len(c.prefixes) > 0 && revision > c.since[p.number] {
			c.forgetAll(now)
		}
	}
}

// notifyPrefixes sends one atomic group of changes to the broadcast-mode clients with matching prefixes.
func (t *Tracker) tellPrefixes(p *partition, changes []store.Change) {
	for prefix, clients := range t.prefixes {
		var keys []string
		revisions := map[string]uint64{} // latest revision of each key
		for i := range changes {
			_, key := ring.Named(changes[i].Key)
			if changes[i].Kind == store.ChangeClear || !strings.HasPrefix(string(key), prefix) {
				continue
			}
			if revisions[string(key)] == 0 {
				keys = append(keys, string(key))
			}
			revisions[string(key)] = changes[i].Revision
		}
		for _, c := range clients {
			told := keys
			if since := c.since[p.number]; c.NoLoop || since >= changes[0].Revision {
				told = slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
					return revisions[key] <= since || c.isOwn(p, key, revisions[key])
				})
			}
			if len(told) > 0 {
				c.Tell(told)
			}
		}
	}
}

// applyChanges processes the changes in a poll reply.
func (t *Tracker) take(p *partition, answer *operations.Changes, sent time.Duration) {
	if !p.begun {
		p.begun, p.begin = true, answer.Revision
		t.doubt(p)
	}
	for i := range answer.Changes {
		p.recent.add(&answer.Changes[i], t.scripts > 0)
		if c := &answer.Changes[i]; c.Kind == store.ChangeClear {
			t.lose(p, c.Revision)
		} else {
			t.change(p, string(c.Key), c.Revision)
		}
	}
	for together := answer.Changes; len(together) > 0 && len(t.prefixes) > 0; {
		n := 1
		for n < len(together) && !together[n].First {
			n++
		}
		t.tellPrefixes(p, together[:n])
		together = together[n:]
	}
	p.position, p.proven = answer.Revision, sent
}

// invalidateBeforeStart invalidates the keys that were read before the partition's startRevision. The reads of
// broadcast-mode clients are unknown, so their caches are flushed.
func (t *Tracker) doubt(p *partition) {
	for _, clients := range t.prefixes {
		for _, c := range clients {
			if c.since[p.number] < p.begin {
				c.forgetAll(t.now())
			}
		}
	}
	for key, readers := range p.keys {
		kept := readers[:0]
		for _, r := range readers {
			if r.holds() && r.revision < p.begin {
				r.has = false
				r.client.Tell([]string{name(key)})
			}
			if r.holds() || r.reading > 0 {
				kept = append(kept, r)
			}
		}
		t.keep(p, key, kept)
	}
}

// evict invalidates and removes arbitrary keys until the table is within its limits.
func (t *Tracker) makeRoom() {
	for t.isFull() && t.dropOne() {
	}
}

// maxEvictionTries bounds the search for a key without reads in flight.
const triesToDrop = 16

func (t *Tracker) dropOne() bool {
	tries := triesToDrop
	for _, p := range t.partitions {
		for key, readers := range p.keys {
			if tries--; tries < 0 {
				return false
			}
			if slices.ContainsFunc(readers, func(r reader) bool { return r.reading > 0 && !r.client.left }) {
				continue
			}
			for _, r := range readers {
				if r.holds() && !r.client.left {
					r.client.Tell([]string{name(key)})
				}
			}
			t.keep(p, key, nil)
			return true
		}
	}
	return false
}
