package tracking

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// partition holds the tracked keys of one partition and the position in its changes. It is guarded by the tracker's
// lock.
type partition struct {
	number uint32
	keys   map[string][]reader
	// All changes from startRevision up to position have been received. Both are unknown until started is set.
	position, startRevision uint64
	started                 bool
	// All writes acknowledged before syncedAt have been received. flushedAt is when clients were last told to flush
	// because changes may have been missed.
	syncedAt, flushedAt time.Duration
	lastUsed            time.Duration // when a client last needed this partition
	recent              recentChanges
}

// reader is a client that has read a key, or is about to.
type reader struct {
	client     *Client
	generation uint32
	// cached is set if the client may have a value, which it read at revision.
	cached   bool
	revision uint64
	// reading is the number of reads in flight, and changed is the newest change received since the first of them
	// started.
	reading int
	changed uint64
	// startedEarly is set if one of those reads started before the partition's startRevision was known.
	startedEarly bool
}

// unknown is the revision used for changes that may have been missed.
const unknown = math.MaxUint64

func (r *reader) isCached() bool {
	return r.cached && r.generation == r.client.generation && !r.client.removed
}

// setReaders stores the readers of a key, and deletes the key if there are none.
func (t *Tracker) setReaders(p *partition, key string, readers []reader) {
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
func (t *Tracker) applyChange(p *partition, key string, revision uint64) {
	readers, ok := p.keys[key]
	if !ok {
		return
	}
	kept := readers[:0]
	for _, r := range readers {
		if r.reading > 0 {
			r.changed = max(r.changed, revision)
		}
		if r.isCached() && revision > r.revision {
			if r.client.isOwn(p, key, revision) {
				r.revision = revision
			} else {
				r.cached = false
				r.client.Invalidate([]string{userKey(key)})
			}
		}
		if !r.client.removed && (r.isCached() || r.reading > 0) {
			kept = append(kept, r)
		}
	}
	t.setReaders(p, key, kept)
}

// userKey converts a stored key name to the name that clients see.
func userKey(stored string) string {
	_, n := ring.ParseStoredKey([]byte(stored))
	return string(n)
}

// invalidateAll flushes the cache of every client that may hold a value of p from before revision.
func (t *Tracker) invalidateAll(p *partition, revision uint64) {
	now := t.now()
	if revision == unknown {
		p.flushedAt = now
	}
	affected := map[*Client]bool{}
	for key, readers := range p.keys {
		kept := readers[:0]
		for _, r := range readers {
			if r.isCached() && r.revision < revision {
				affected[r.client] = true
				r.cached = false
			}
			r.changed = max(r.changed, revision)
			if r.isCached() || r.reading > 0 && !r.client.removed {
				kept = append(kept, r)
			}
		}
		t.setReaders(p, key, kept)
	}
	for c := range t.clients {
		if affected[c] || len(c.prefixes) > 0 && revision > c.since[p.number] {
			c.requestFlush(now)
		}
	}
}

// notifyPrefixes sends one atomic group of changes to the broadcast-mode clients with matching prefixes.
func (t *Tracker) notifyPrefixes(p *partition, changes []store.Change) {
	for prefix, clients := range t.prefixes {
		var keys []string
		revisions := map[string]uint64{} // latest revision of each key
		for i := range changes {
			_, key := ring.ParseStoredKey(changes[i].Key)
			if changes[i].Kind == store.ChangeClear || !strings.HasPrefix(string(key), prefix) {
				continue
			}
			if revisions[string(key)] == 0 {
				keys = append(keys, string(key))
			}
			revisions[string(key)] = changes[i].Revision
		}
		for _, c := range clients {
			notified := keys
			if since := c.since[p.number]; c.NoLoop || since >= changes[0].Revision {
				notified = slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
					return revisions[key] <= since || c.isOwn(p, key, revisions[key])
				})
			}
			if notified = c.visible(notified, changes); len(notified) > 0 {
				c.Invalidate(notified)
			}
		}
	}
}

// visible returns the names that the client may see in one of the databases where they changed. It does not modify names.
func (c *Client) visible(names []string, changes []store.Change) []string {
	isHidden := func(change store.Change) bool { return !c.MaySee(ring.ParseStoredKey(change.Key)) }
	if len(names) == 0 || c.MaySee == nil || !slices.ContainsFunc(changes, isHidden) {
		return names
	}
	shown := map[string]bool{}
	for _, change := range changes {
		if change.Kind != store.ChangeClear && !isHidden(change) {
			shown[userKey(string(change.Key))] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !shown[name] })
}

// applyChanges processes the changes in a poll reply.
func (t *Tracker) applyChanges(p *partition, answer *operations.Changes, sent time.Duration) {
	if !p.started {
		p.started, p.startRevision = true, answer.Revision
		t.invalidateBeforeStart(p)
	}
	for i := range answer.Changes {
		p.recent.add(&answer.Changes[i], t.scripts > 0)
		if c := &answer.Changes[i]; c.Kind == store.ChangeClear {
			t.invalidateAll(p, c.Revision)
		} else {
			t.applyChange(p, string(c.Key), c.Revision)
		}
	}
	for group := answer.Changes; len(group) > 0 && len(t.prefixes) > 0; {
		n := 1
		for n < len(group) && !group[n].First {
			n++
		}
		t.notifyPrefixes(p, group[:n])
		group = group[n:]
	}
	p.position, p.syncedAt = answer.Revision, sent
}

// invalidateBeforeStart invalidates the keys that were read before the partition's startRevision. The reads of
// broadcast-mode clients are unknown, so their caches are flushed.
func (t *Tracker) invalidateBeforeStart(p *partition) {
	for _, clients := range t.prefixes {
		for _, c := range clients {
			if c.since[p.number] < p.startRevision {
				c.requestFlush(t.now())
			}
		}
	}
	for key, readers := range p.keys {
		kept := readers[:0]
		for _, r := range readers {
			if r.isCached() && r.revision < p.startRevision {
				r.cached = false
				r.client.Invalidate([]string{userKey(key)})
			}
			if r.isCached() || r.reading > 0 {
				kept = append(kept, r)
			}
		}
		t.setReaders(p, key, kept)
	}
}

// evict invalidates and removes arbitrary keys until the table is within its limits.
func (t *Tracker) evict() {
	for t.isFull() && t.evictOne() {
	}
}

// maxEvictionTries bounds the search for a key without reads in flight.
const maxEvictionTries = 16

func (t *Tracker) evictOne() bool {
	tries := maxEvictionTries
	for _, p := range t.partitions {
		for key, readers := range p.keys {
			if tries--; tries < 0 {
				return false
			}
			if slices.ContainsFunc(readers, func(r reader) bool { return r.reading > 0 && !r.client.removed }) {
				continue
			}
			for _, r := range readers {
				if r.isCached() && !r.client.removed {
					r.client.Invalidate([]string{userKey(key)})
				}
			}
			t.setReaders(p, key, nil)
			return true
		}
	}
	return false
}
