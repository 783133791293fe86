package tracking

import (
	"slices"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// Call is a command of a client on its way: command.Call.Witness.
type Call struct {
	client     *Client
	reads      []read
	changes    []read // keys that it may change
	clears     bool   // it deletes all keys
	writes     bool
	undeclared *undeclared // nil: it reads only keys that it names

	mu   sync.Mutex
	seen []seen // by partition; guarded by mu
}

// read is a key that a call reads or changes, as it is stored, and the partition that had it when the call began.
type read struct {
	key       string
	partition uint32
}

// seen are the revisions that a call met in a partition.
type seen struct {
	partition uint32
	command.Revisions
}

// Begin remembers what a command is about to read. It may write, too. What it returns must hear of the
// command's execution, and of its end.
func (c *Client) Begin(reads [][]byte, writes bool) *Call {
	if len(c.prefixes) > 0 {
		reads = slices.DeleteFunc(reads, func(key []byte) bool { return !c.wants(key) })
	}
	call := &Call{client: c, reads: make([]read, 0, len(reads)), writes: writes && c.NoLoop}
	t := c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if call.writes {
		c.own.writing++
	}
	for _, key := range reads {
		call.remember(key)
	}
	t.makeRoom()
	return call
}

// remember notes that the call is about to read a key. The tracker's lock is held.
func (call *Call) remember(key []byte) {
	t := call.client.tracker
	name, number := string(key), t.partitionOf(key)
	call.reads = append(call.reads, read{name, number})
	p := t.follow(number)
	readers, n := p.reader(name, call.client)
	r := &readers[n]
	r.reading++
	r.blind = r.blind || !p.begun
	t.keep(p, name, readers)
}

// reader returns the readers of a key, and the index of a client among them, prepared for a new read. The caller stores them with keep.
func (p *partition) reader(key string, c *Client) (readers []reader, n int) {
	readers = p.keys[key]
	if n = slices.IndexFunc(readers, func(r reader) bool { return r.client == c }); n < 0 {
		n, readers = len(readers), append(readers, reader{client: c})
	}
	if r := &readers[n]; r.reading == 0 {
		r.changed, r.blind = 0, false
	}
	return readers, n
}

// Change names keys that the command may change. If it does, the client hears of that right behind the reply, so what it keeps
// is never older than its own writes.
func (call *Call) Change(keys [][]byte) {
	t := call.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		call.changes = append(call.changes, read{string(key), t.partitionOf(key)})
	}
}

// Clear notes that the command deletes all keys. The client hears of that right behind the reply, too.
func (call *Call) Clear() { call.clears = true }

// wants tells whether a client that wants to hear of all keys with its prefixes has that one.
func (c *Client) wants(stored []byte) bool {
	key := name(string(stored))
	return slices.ContainsFunc(c.prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// Executed implements command.Witness.
func (call *Call) Executed(partition uint32, at command.Revisions) {
	call.mu.Lock()
	defer call.mu.Unlock()
	s := seen{partition, at}
	if i := slices.IndexFunc(call.seen, func(s seen) bool { return s.partition == partition }); i >= 0 {
		call.seen[i] = s
	} else {
		call.seen = append(call.seen, s)
	}
}

// at returns the revisions that the call met in a partition; zeros if they are not known.
func (call *Call) at(partition uint32) command.Revisions {
	for _, s := range call.seen {
		if s.partition == partition {
			return s.Revisions
		}
	}
	return command.Revisions{}
}

// End is called when the reply is on its way to the client, before anything that comes behind it. A
// command that failed has told the client nothing.
func (call *Call) End(failed bool) {
	c, t := call.client, call.client.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	call.mu.Lock()
	defer call.mu.Unlock()
	if call.writes {
		c.wrote(call.seen)
	}
	if call.clears && !failed {
		c.forgetNow(t.now())
	}
	if call.undeclared != nil {
		call.endUndeclared(failed)
	}
	for _, changed := range call.changes {
		if p, at := t.partitions[changed.partition], call.at(changed.partition); p != nil && !failed && at.After > at.Before {
			t.outdate(p, changed.key, c, at.After)
		}
	}
	for _, read := range call.reads {
		key := read.key
		moved := t.partitionOf([]byte(key)) != read.partition
		if moved && !failed {
			c.Tell([]string{name(key)}) // the partition was split: its changes are heard elsewhere
		}
		p := t.partitions[read.partition]
		if p == nil {
			continue // all clients have left
		}
		readers := p.keys[key]
		n := slices.IndexFunc(readers, func(r reader) bool { return r.client == c })
		if n < 0 {
			continue
		}
		r := &readers[n]
		r.reading--
		if !failed && !moved {
			r.read(p, key, call.at(read.partition).Seen)
		}
		if !r.holds() && r.reading == 0 {
			readers = slices.Delete(readers, n, n+1)
		}
		t.keep(p, key, readers)
	}
}

// read notes that the client has a value, or tells it at once that this is old.
func (r *reader) read(p *partition, key string, revision uint64) {
	c := r.client
	isOld := r.changed > revision || r.blind && p.begun && revision < p.begin
	switch {
	case isOld && !c.isOwn(p, key, r.changed):
		r.has = false
		c.Tell([]string{name(key)})
	case len(c.prefixes) == 0:
		if !r.holds() || revision < r.revision {
			r.revision = revision
		}
		r.has, r.era = true, c.era
	}
}

// outdate tells a client of a change that it has made itself. When that is heard from the partition, it has been told.
func (t *Tracker) outdate(p *partition, key string, c *Client, revision uint64) {
	readers := p.keys[key]
	n := slices.IndexFunc(readers, func(r reader) bool { return r.client == c })
	if n < 0 || !readers[n].holds() || readers[n].revision >= revision {
		return
	}
	c.Tell([]string{name(key)})
	if readers[n].has = false; readers[n].reading == 0 {
		t.keep(p, key, slices.Delete(readers, n, n+1))
	}
}
