package pubsub

import (
	"math"
	"sort"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	// entryBytes is the memory of an entry, excluding its channel and text.
	entryBytes = 96
	// maxIdleEntries is the capacity that an empty backlog retains.
	maxIdleEntries = 1024
)

// backlog holds the messages that some peer has not confirmed. They are numbered from 1. All peers share one copy.
type backlog struct {
	first     uint64 // the number of entries[0]
	entries   []entry
	bytes     int64
	droppedAt int64 // when the newest message that is no longer held was published
}

// entry is a published message.
type entry struct {
	message command.Message
	at      int64 // monotonic
}

func (e *entry) size() int64 { return entryBytes + int64(len(e.message.Channel)+len(e.message.Text)) }

func newBacklog() backlog { return backlog{first: 1, droppedAt: math.MinInt64} }

// end returns the number of the next message.
func (b *backlog) end() uint64 { return b.first + uint64(len(b.entries)) }

// add appends a message, and retains its contents.
func (b *backlog) add(m command.Message, now int64) {
	b.entries = append(b.entries, entry{message: m, at: now})
	b.bytes += b.entries[len(b.entries)-1].size()
}

// skip uses up a number for a message that is not kept, and drops all earlier ones.
func (b *backlog) skip(now int64) { *b = backlog{first: b.end() + 1, droppedAt: now} }

// dropOldest removes the first message.
func (b *backlog) dropOldest() {
	b.first++
	b.bytes -= b.entries[0].size()
	b.droppedAt = b.entries[0].at
	b.entries[0] = entry{}
	switch {
	case len(b.entries) > 1:
		b.entries = b.entries[1:]
	case cap(b.entries) > maxIdleEntries:
		b.entries = nil
	default:
		b.entries = b.entries[:0]
	}
}

// since returns the number of the first message that was published at or after a time, and whether all of those are still held.
func (b *backlog) since(at int64) (number uint64, isComplete bool) {
	i := sort.Search(len(b.entries), func(i int) bool { return b.entries[i].at >= at })
	return b.first + uint64(i), b.droppedAt < at
}

// batch returns the messages for one request, starting at a number from first to end.
func (b *backlog) batch(from uint64) []entry {
	entries, size := b.entries[from-b.first:], int64(0)
	for i := range entries {
		size += entries[i].size()
		if i > 0 && (size > maxBatchBytes || i == maxBatchMessages) {
			return entries[:i]
		}
	}
	return entries
}
