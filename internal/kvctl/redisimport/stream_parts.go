package redisimport

import (
	"iter"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

const (
	// maxPendingPerRestore is how many pending entries one RESTORE may have. They take far longer to restore than their size suggests.
	maxPendingPerRestore = 10_000
	// A part of a stream is sent when it reaches partArgs arguments or partBytes bytes.
	partArgs  = 10_000
	partBytes = 1 << 20
	// maxIDsPerCommand is the maximum number of entry IDs in one command.
	maxIDsPerCommand = 1000
)

// fitsRestore reports whether a stream can be written with one short RESTORE. Producer IDs and released entries are written
// with their own commands, so that a cluster of a release before 0.4.0 fails instead of dropping them.
func fitsRestore(e *rdb.Entry, s *rdb.Stream) bool {
	pending := 0
	for _, g := range s.Groups {
		if len(g.Released) > 0 {
			return false
		}
		pending += len(g.Pending) + len(g.Consumers)
	}
	return len(s.Messages) == 0 && pending <= maxPendingPerRestore && max(s.Bytes, uint64(len(e.Value))) <= maxRestoreSize
}

// streamParts returns the commands that build a stream under a key that does not exist. Executing a part twice in a row changes
// nothing.
//
// XCLAIM, XNACK and XIDMPRECORD need an existing entry, so a placeholder stands in for each one that has been deleted or trimmed.
func streamParts(key []byte, s *rdb.Stream) iter.Seq[[][][]byte] {
	return func(yield func([][][]byte) bool) {
		b := &streamBuilder{key: key, stream: s, yield: yield}
		b.addGroups()
		trimmed, deleted := b.addEntries()
		for i := range s.Groups {
			b.addPending(&s.Groups[i])
		}
		b.addMessages()
		if trimmed > 0 { // XDEL would raise the stream's highest deleted ID
			b.add(makeArgs("XTRIM", key, "MAXLEN", formatInt(int64(s.Length)+int64(len(deleted)))))
		}
		for ids := range slices.Chunk(deleted, maxIDsPerCommand) {
			b.add(append(makeArgs("XDEL", key), ids...))
		}
		b.add(makeArgs("XSETID", key, s.State.Last.Append(nil), "ENTRIESADDED", strconv.FormatUint(max(s.State.Added, s.Length), 10)))
		if s.State.Deleted != (keyspace.ID{}) {
			b.add(makeArgs("XSETID", key, s.State.Last.Append(nil), "MAXDELETEDID", s.State.Deleted.Append(nil)))
		}
		b.flush()
	}
}

// streamBuilder collects commands into parts.
type streamBuilder struct {
	key     []byte
	stream  *rdb.Stream
	yield   func([][][]byte) bool
	stopped bool

	part         [][][]byte
	words, bytes int
}

func (b *streamBuilder) add(args [][]byte) {
	b.part, b.words = append(b.part, args), b.words+len(args)
	for _, arg := range args {
		b.bytes += len(arg)
	}
	if b.words >= partArgs || b.bytes >= partBytes {
		b.flush()
	}
}

func (b *streamBuilder) flush() {
	if len(b.part) > 0 && !b.stopped {
		b.stopped = !b.yield(append(b.part, makeArgs("PEXPIRE", b.key, formatInt(tempKeyTTL.Milliseconds()))))
	}
	b.part, b.words, b.bytes = nil, 0, 0
}

func (b *streamBuilder) addGroups() {
	if len(b.stream.Groups) == 0 && b.stream.Length == 0 { // nothing else would create the key
		b.add(makeArgs("XGROUP", "CREATE", b.key, "g", "0", "MKSTREAM"))
		b.add(makeArgs("XGROUP", "DESTROY", b.key, "g"))
	}
	for _, g := range b.stream.Groups {
		b.add(makeArgs("XGROUP", "CREATE", b.key, g.Name, g.Last.Append(nil), "MKSTREAM", "ENTRIESREAD", formatInt(g.Read)))
		for _, consumer := range g.Consumers {
			b.add(makeArgs("XGROUP", "CREATECONSUMER", b.key, g.Name, consumer))
		}
	}
}

// addEntries returns the number of placeholders before the first entry, and the IDs of the others.
func (b *streamBuilder) addEntries() (trimmed int, deleted [][]byte) {
	var pending []keyspace.ID
	for _, g := range b.stream.Groups {
		for _, p := range g.Pending {
			pending = append(pending, p.ID)
		}
	}
	for _, m := range b.stream.Messages {
		pending = append(pending, m.Entry)
	}
	slices.SortFunc(pending, keyspace.ID.Compare)
	pending = slices.Compact(pending)
	started := false
	placeholder := func(id keyspace.ID) {
		if b.add(makeArgs("XADD", b.key, id.Append(nil), "", "")); started {
			deleted = append(deleted, id.Append(nil))
		} else {
			trimmed++
		}
	}
	b.stream.Each(func(id keyspace.ID, fields [][]byte) bool {
		for ; len(pending) > 0 && pending[0].Compare(id) <= 0; pending = pending[1:] {
			if pending[0] != id {
				placeholder(pending[0])
			}
		}
		b.add(append(makeArgs("XADD", b.key, id.Append(nil)), cloned(fields)...))
		started = true
		return !b.stopped
	})
	for _, id := range pending {
		placeholder(id)
	}
	b.flush()
	return trimmed, deleted
}

// addPending claims adjacent entries with the same delivery in one command.
func (b *streamBuilder) addPending(g *rdb.StreamGroup) {
	for rest := g.Pending; len(rest) > 0 && !b.stopped; {
		first := rest[0]
		if first.Consumer < 0 {
			rest = rest[1:]
			continue
		}
		args := makeArgs("XCLAIM", b.key, g.Name, g.Owner(&first), "0")
		for n := 0; n < maxIDsPerCommand && len(rest) > 0; n, rest = n+1, rest[1:] {
			if p := rest[0]; p.Consumer != first.Consumer || p.Delivered != first.Delivered || p.Count != first.Count {
				break
			}
			args = append(args, rest[0].ID.Append(nil))
		}
		b.add(append(args, makeArgs("TIME", formatInt(first.Delivered), "RETRYCOUNT", formatInt(int64(first.Count)), "FORCE", "JUSTID")...))
	}
	for _, i := range g.Released {
		p := &g.Pending[i]
		b.add(makeArgs("XNACK", b.key, g.Name, "FAIL", "IDS", "1", p.ID.Append(nil), "RETRYCOUNT", formatInt(int64(p.Count)), "FORCE"))
	}
	b.flush() // repeating an XCLAIM after its placeholder is gone would acknowledge the entry
}

// addMessages adds the state of XADD IDMP.
func (b *streamBuilder) addMessages() {
	x, defaults := b.stream.Idempotency, keyspace.DefaultIdempotency
	if x.Seconds != defaults.Seconds || x.MaxMessages != defaults.MaxMessages {
		b.add(makeArgs("XCFGSET", b.key, "IDMP-DURATION", formatInt(int64(x.Seconds)), "IDMP-MAXSIZE", formatInt(int64(x.MaxMessages))))
	}
	for _, m := range b.stream.Messages {
		b.add(makeArgs("XIDMPRECORD", b.key, m.Producer, m.ID, m.Entry.Append(nil)))
	}
	b.flush() // the placeholders must outlive any repetition
}
