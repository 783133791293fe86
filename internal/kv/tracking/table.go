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

// partition is what is remembered of one, and how far its changes are heard. The tracker's lock guards
// it.
type partition struct {
	number uint32
	keys   map[string][]reader
	// position is the revision up to which all changes are heard, and begin that from which on they
	// are. Before begun both are not known yet.
	position, begin uint64
	begun           bool
	// All writes are heard that were acknowledged before proven. At lost everybody was last told to forget
	// what may be too old.
	proven, lost time.Duration
	needed       time.Duration // when somebody last had something of it
	recent       recentChanges
}

// reader is a client that has read a key, or is about to.
type reader struct {
	client *Client
	era    uint32
	// has: the client may have a value, which it read at revision.
	has      bool
	revision uint64
	// reading is how many reads are under way, and changed the newest change that was heard since the
	// first of them began.
	reading int
	changed uint64
	// blind: one of them began before it was known from which revision on changes are heard.
	blind bool
}

// unknown stands for changes of which nobody knows.
const unknown = math.MaxUint64

func (r *reader) holds() bool { return r.has && r.era == r.client.era && !r.client.left }

// keep puts back those that are remembered for a key.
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

// change has the readers of a key hear of a change, and forgets those who were told.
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

// name is how clients know a key.
func name(stored string) string {
	_, n := ring.Named([]byte(stored))
	return string(n)
}

// lose tells everybody who may have values of a partition from before a revision to forget them.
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

// tellPrefixes tells of changes that were made together who wants to hear of all keys that begin with something.
func (t *Tracker) tellPrefixes(p *partition, changes []store.Change) {
	for prefix, clients := range t.prefixes {
		var keys []string
		revisions := map[string]uint64{} // the last of each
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

// take hears the changes of an answer.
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

// doubt has those told who read keys at a revision before the first from which on changes are heard.
// Of those that hear of all keys nobody knows what they read.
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

// makeRoom has keys forgotten by all, any of them, while there are too many.
func (t *Tracker) makeRoom() {
	for t.isFull() && t.dropOne() {
	}
}

// triesToDrop is how many keys are looked at for one that nobody reads just now.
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
