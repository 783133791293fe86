package tracking

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A script may read keys that it has not declared. They are known only with its reply, and by then the tracker may already have
// passed over a later change of one. So while such a script runs, each partition keeps the keys that changed recently.

// maxRecentChanges bounds these keys for one partition. Beyond it, what running scripts read is invalidated at once.
const maxRecentChanges = 8192

var recentSeed = maphash.MakeSeed()

// recentChanges has all changes of a partition after a revision.
type recentChanges struct {
	after     uint64
	revisions map[uint64]uint64 // the latest change, by the hash of the key: a collision costs one needless invalidation
}

func (r *recentChanges) add(c *store.Change, needed bool) {
	if !needed || c.Kind == store.ChangeClear || len(r.revisions) >= maxRecentChanges {
		*r = recentChanges{after: c.Revision}
		return
	}
	if r.revisions == nil {
		r.revisions = map[uint64]uint64{}
	}
	r.revisions[maphash.Bytes(recentSeed, c.Key)] = c.Revision
}

// undeclared is the state of a call that may read undeclared keys.
type undeclared struct {
	command.ReadSet
	start      time.Duration
	remembered map[string]struct{} // the keys of Call.reads; nil once the call has ended
}

// MayReadUndeclared makes the call also track the keys that its scripts turn out to read. Call it before the command is submitted.
func (call *Call) MayReadUndeclared() {
	t := call.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scripts++
	u := &undeclared{ReadSet: command.ReadSet{Expect: call.expect}, start: t.now(), remembered: map[string]struct{}{}}
	for _, r := range call.reads {
		u.remembered[r.key] = struct{}{}
	}
	call.undeclared = u
}

// ReadSet implements command.ReadSetObserver.
func (call *Call) ReadSet() *command.ReadSet {
	if call.undeclared == nil {
		return nil
	}
	return &call.undeclared.ReadSet
}

// expect remembers keys before they are read, like declared ones.
func (call *Call) expect(keys [][]byte) {
	c, u := call.client, call.undeclared
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	for _, key := range keys {
		if _, ok := u.remembered[string(key)]; !ok && u.remembered != nil && c.tracks(key) {
			u.remembered[string(key)] = struct{}{}
			call.remember(key)
		}
	}
	c.tracker.evict()
}

// tracks reports whether reads of key are tracked for the client.
func (c *Client) tracks(key []byte) bool {
	return !c.removed && (len(c.prefixes) == 0 || c.matchesPrefix(key))
}

// endUndeclared remembers the keys that became known with the reply. The tracker's and the call's locks are held.
func (call *Call) endUndeclared(failed bool) {
	c, t, u := call.client, call.client.tracker, call.undeclared
	remembered := u.remembered
	u.remembered = nil
	t.scripts--
	if failed {
		return
	}
	if !u.Known {
		c.flushNow(t.now())
		return
	}
	for key := range u.Keys {
		if _, ok := remembered[key]; !ok && c.tracks([]byte(key)) {
			call.rememberLate(key)
		}
	}
	t.evict()
}

// rememberLate remembers a key after it was read, or invalidates it if it may have changed since.
func (call *Call) rememberLate(key string) {
	c, t, startedAt := call.client, call.client.tracker, call.undeclared.start
	number := t.partitionOf([]byte(key))
	revision := call.at(number).Seen // 0 if unknown, so that every change counts as later
	p := t.partitions[number]
	if p == nil {
		p = t.followFrom(number, revision)
		p.syncedAt = startedAt
	}
	changed := p.recent.revisions[maphash.String(recentSeed, key)]
	if p.started && revision < max(p.startRevision, p.recent.after) || p.flushedAt > startedAt {
		changed = unknown
	}
	readers, n := p.reader(key, c)
	r := &readers[n]
	r.changed = max(r.changed, changed)
	if r.recordRead(p, key, revision); !r.isCached() && r.reading == 0 {
		readers = slices.Delete(readers, n, n+1)
	}
	t.setReaders(p, key, readers)
}
