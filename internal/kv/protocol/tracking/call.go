package tracking

import (
	"slices"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Call tracks a client's command in flight. It observes the revisions at which the command executes.
type Call struct {
	client     *Client
	reads      []trackedKey
	changes    []trackedKey // keys that it may change
	clears     bool         // it deletes all keys
	writes     bool
	moved      bool        // see KeysMoved
	undeclared *undeclared // nil if it reads only declared keys

	mu   sync.Mutex
	seen []partitionRevisions // by partition; guarded by mu
}

// trackedKey is the stored name of a key that a call reads or changes, and its partition when the call started.
type trackedKey struct {
	key       string
	partition uint32
}

// partitionRevisions are the revisions that a call observed in one partition.
type partitionRevisions struct {
	partition uint32
	command.Revisions
}

// Begin registers the keys that a command is about to read, and whether it also writes. The caller must report the
// command's execution and end to the returned Call.
func (c *Client) Begin(reads [][]byte, writes bool) *Call {
	if len(c.prefixes) > 0 {
		reads = slices.DeleteFunc(reads, func(key []byte) bool { return !c.matchesPrefix(key) })
	}
	call := &Call{client: c, reads: make([]trackedKey, 0, len(reads)), writes: writes && c.NoLoop}
	t := c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if call.writes {
		c.own.writing++
	}
	for _, key := range reads {
		call.remember(key)
	}
	t.evict()
	return call
}

// remember registers a pending read of key. The tracker's lock must be held.
func (call *Call) remember(key []byte) {
	t := call.client.tracker
	name, number := string(key), t.partitionOf(key)
	call.reads = append(call.reads, trackedKey{name, number})
	p := t.follow(number)
	readers, n := p.reader(name, call.client)
	r := &readers[n]
	r.reading++
	r.startedEarly = r.startedEarly || !p.started
	t.setReaders(p, name, readers)
}

// reader returns the readers of a key and the index of c among them, prepared for a new read. The caller must store
// them with setReaders.
func (p *partition) reader(key string, c *Client) (readers []reader, n int) {
	readers = p.keys[key]
	if n = slices.IndexFunc(readers, func(r reader) bool { return r.client == c }); n < 0 {
		n, readers = len(readers), append(readers, reader{client: c})
	}
	if r := &readers[n]; r.reading == 0 {
		r.changed, r.startedEarly = 0, false
	}
	return readers, n
}

// Change registers keys that the command may change. If it does, the client receives the invalidation directly after
// the reply, so its cache is never older than its own writes.
func (call *Call) Change(keys [][]byte) {
	t := call.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		call.changes = append(call.changes, trackedKey{string(key), t.partitionOf(key)})
	}
}

// Clear records that the command deletes all keys. As with Change, the invalidation directly follows the reply.
func (call *Call) Clear() { call.clears = true }

// KeysMoved records that the command ran under other stored names than the registered ones, because the database layout has changed.
// The client must not cache what it read.
func (call *Call) KeysMoved() { call.moved = true }

// matchesPrefix reports whether a stored key matches one of the prefixes of a client in broadcast mode.
func (c *Client) matchesPrefix(stored []byte) bool {
	key := userKey(string(stored))
	return slices.ContainsFunc(c.prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// Executed implements command.Observer.
func (call *Call) Executed(partition uint32, at command.Revisions) {
	call.mu.Lock()
	defer call.mu.Unlock()
	s := partitionRevisions{partition, at}
	if i := slices.IndexFunc(call.seen, func(s partitionRevisions) bool { return s.partition == partition }); i >= 0 {
		call.seen[i] = s
	} else {
		call.seen = append(call.seen, s)
	}
}

// MayHaveRun is false for a script with undeclared keys that was rejected or given up. Its keys are unknown, so tracking them
// would invalidate the client's whole cache.
func (call *Call) MayHaveRun() bool {
	call.mu.Lock()
	defer call.mu.Unlock()
	return call.undeclared == nil || call.undeclared.Known || len(call.seen) > 0
}

// NeedsOwnRevisions implements command.TxnObserver. A NOLOOP client is not told of the changes within its revisions.
func (call *Call) NeedsOwnRevisions() bool { return call.writes }

// at returns the revisions that the call observed in a partition, or zeros if they are unknown.
func (call *Call) at(partition uint32) command.Revisions {
	for _, s := range call.seen {
		if s.partition == partition {
			return s.Revisions
		}
	}
	return command.Revisions{}
}

// End must be called after the reply has been queued for the client and before any later output. If the command failed,
// the client has cached nothing from it.
func (call *Call) End(failed bool) {
	c, t := call.client, call.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	call.mu.Lock()
	defer call.mu.Unlock()
	if call.writes {
		c.endWrite(call.seen)
	}
	if call.clears && !failed {
		c.flushNow(t.now())
	}
	if call.undeclared != nil {
		call.endUndeclared(failed)
	}
	for _, changed := range call.changes {
		if p, at := t.partitions[changed.partition], call.at(changed.partition); p != nil && !failed && at.After > at.Before {
			t.invalidateOwnWrite(p, changed.key, c, at.After)
		}
	}
	for _, read := range call.reads {
		key := read.key
		moved := call.moved || t.partitionOf([]byte(key)) != read.partition
		if moved && !failed {
			c.Invalidate([]string{userKey(key)}) // the key moved to another partition in a split
		}
		p := t.partitions[read.partition]
		if p == nil {
			continue // all clients have been removed
		}
		readers := p.keys[key]
		n := slices.IndexFunc(readers, func(r reader) bool { return r.client == c })
		if n < 0 {
			continue
		}
		r := &readers[n]
		r.reading--
		if !failed && !moved {
			r.recordRead(p, key, call.at(read.partition).Seen)
		}
		if !r.isCached() && r.reading == 0 {
			readers = slices.Delete(readers, n, n+1)
		}
		t.setReaders(p, key, readers)
	}
}

// recordRead records that the client cached a value at revision, or invalidates it immediately if it is already stale.
func (r *reader) recordRead(p *partition, key string, revision uint64) {
	c := r.client
	isOld := r.changed > revision || r.startedEarly && p.started && revision < p.startRevision
	switch {
	case isOld && !c.isOwn(p, key, r.changed):
		r.cached = false
		c.Invalidate([]string{userKey(key)})
	case len(c.prefixes) == 0:
		if !r.isCached() || revision < r.revision {
			r.revision = revision
		}
		r.cached, r.generation = true, c.generation
	}
}

// invalidateOwnWrite invalidates a key that the client itself changed. The change is not reported again when it arrives
// from the partition.
func (t *Tracker) invalidateOwnWrite(p *partition, key string, c *Client, revision uint64) {
	readers := p.keys[key]
	n := slices.IndexFunc(readers, func(r reader) bool { return r.client == c })
	if n < 0 || !readers[n].isCached() || readers[n].revision >= revision {
		return
	}
	c.Invalidate([]string{userKey(key)})
	if readers[n].cached = false; readers[n].reading == 0 {
		t.setReaders(p, key, slices.Delete(readers, n, n+1))
	}
}
