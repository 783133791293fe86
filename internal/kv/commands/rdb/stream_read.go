package rdb

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// ReadStream decodes the entries and groups of a value into the empty stream s, without saving it. If the value is
// malformed, it returns false and may leave s partially filled.
func ReadStream(id byte, value []byte, s *keyspace.Stream) bool {
	r := streamReader{id: id, s: s}
	if r.read(value); id >= typeStream4 && !r.bad {
		r.readIdempotency()
	}
	return !r.bad
}

// ReadLegacyStream is ReadStream as log entries before batch format 6 execute it: it ignores the messages of producers, and
// rejects released entries.
func ReadLegacyStream(id byte, value []byte, s *keyspace.Stream) bool {
	r := streamReader{id: id, s: s, legacy: true}
	r.read(value)
	return !r.bad
}

func (r *streamReader) read(value []byte) {
	r.rest, r.budget = value, maxDecompressedBytes
	for packs := r.length(r.byte()); packs > 0 && !r.bad; packs-- {
		r.streamPack(r.s.State().Last, r.s.Add)
	}
	r.readState()
	for groups := r.length(r.byte()); groups > 0 && !r.bad; groups-- {
		r.readGroup()
	}
}

func (r *streamReader) readIdempotency() {
	x, messages := r.idempotency()
	if r.bad = r.bad || !x.IsValid(); r.bad || x == keyspace.DefaultIdempotency && len(messages) == 0 {
		return
	}
	r.s.SetIdempotency(keyspace.Idempotency{Seconds: x.Seconds, MaxMessages: x.MaxMessages})
	for _, m := range messages {
		r.s.RecordMessage(m)
	}
	x.Added = max(x.Added, uint64(len(messages)))
	r.s.SetIdempotency(x)
}

// idempotency reads the end of a stream of typeStream4 or later.
func (r *reader) idempotency() (x keyspace.Idempotency, messages []keyspace.Message) {
	x.Seconds, x.MaxMessages = r.number(), r.number()
	for producers := r.number(); producers > 0 && !r.bad; producers-- {
		producer := r.string(nil)
		for n := r.number(); n > 0 && !r.bad; n-- {
			messages = append(messages, keyspace.Message{Producer: producer, ID: r.string(nil), Entry: r.streamID()})
		}
	}
	x.Added, x.Duplicates = r.number(), r.number()
	return x, messages
}

type streamReader struct {
	reader
	id     byte // RDB type
	s      *keyspace.Stream
	legacy bool
}

func (r *reader) number() uint64 { return r.length(r.byte()) }

func (r *reader) streamID() keyspace.ID {
	ms := r.number()
	return keyspace.ID{Ms: ms, Seq: r.number()}
}

func (r *reader) rawID() keyspace.ID {
	b := r.take(streamIDBytes)
	if b == nil {
		return keyspace.ID{}
	}
	return keyspace.ID{Ms: binary.BigEndian.Uint64(b), Seq: binary.BigEndian.Uint64(b[8:])}
}

// streamPack calls add for the entries of the next listpack, whose IDs must be above last. The fields are valid during the call.
func (r *reader) streamPack(last keyspace.ID, add func(id keyspace.ID, fields [][]byte)) {
	var fields [][]byte
	from := r.string(nil)
	if r.bad = r.bad || len(from) != streamIDBytes; r.bad {
		return
	}
	base := keyspace.ID{Ms: binary.BigEndian.Uint64(from), Seq: binary.BigEndian.Uint64(from[8:])}
	p := listpack.open(r.string(nil))
	integer := func() int64 {
		n, ok := command.ParseInt(p.next(&p.reader, nil))
		p.bad = p.bad || !ok
		return n
	}
	texts := func(dst [][]byte, n int64) [][]byte {
		for dst = dst[:0]; n > 0 && !p.bad; n-- {
			dst = append(dst, p.next(&p.reader, nil))
		}
		return dst
	}
	entries := integer()
	entries += integer() // deleted entries
	names := texts(nil, integer())
	integer()
	for ; entries > 0 && !p.bad; entries-- {
		flags := integer()
		id := keyspace.ID{Ms: base.Ms + uint64(integer())}
		id.Seq = base.Seq + uint64(integer())
		if fields = fields[:0]; flags&entrySameFields != 0 {
			for _, name := range names {
				fields = append(fields, name, p.next(&p.reader, nil))
			}
		} else {
			fields = texts(fields, 2*integer())
		}
		integer()
		if p.bad || flags&entryDeleted != 0 {
			continue
		}
		if len(fields) == 0 || id.Compare(last) <= 0 {
			p.bad = true
			break
		}
		last = id
		add(id, fields)
	}
	r.bad = r.bad || p.bad || p.more() || p.bad
}

func (r *streamReader) readState() {
	length := r.number()
	state := keyspace.StreamState{Last: r.streamID(), Added: length}
	if r.id >= typeStream2 {
		r.streamID() // first ID
		state.Deleted, state.Added = r.streamID(), r.number()
	}
	r.bad = r.bad || length != uint64(r.s.Len()) || state.Last.Compare(r.s.LastEntryID()) < 0
	r.s.SetState(state)
}

func (r *streamReader) readGroup() {
	name := r.string(nil)
	g := keyspace.Group{Last: r.streamID()}
	if r.id >= typeStream2 {
		g.Read = int64(r.number())
	} else {
		g.Read = r.s.AddedUpTo(g.Last)
	}
	if _, exists := r.s.Group(name); exists || r.bad {
		r.bad = true
		return
	}
	g.Read = max(g.Read, -1)
	r.s.PutGroup(name, &g)
	pending := map[keyspace.ID]keyspace.Pending{}
	for n := r.number(); n > 0 && !r.bad; n-- {
		p := keyspace.Pending{ID: r.rawID(), Delivered: int64(r.uint64())}
		p.Count = r.number()
		pending[p.ID] = p
	}
	for n := r.number(); n > 0 && !r.bad; n-- {
		r.readConsumer(&g, pending)
	}
	if r.id >= typeStream5 && r.legacy {
		r.skipIDs()
	} else if r.id >= typeStream5 {
		r.readReleased(name, &g, pending)
	}
	r.bad = r.bad || len(pending) > 0 // neither owned nor released
}

func (r *streamReader) readReleased(name []byte, g *keyspace.Group, pending map[keyspace.ID]keyspace.Pending) {
	for n := r.number(); n > 0 && !r.bad; n-- {
		p, exists := pending[r.rawID()]
		if r.bad = r.bad || !exists; !r.bad {
			delete(pending, p.ID)
			r.s.IndexByTime(name, g)
			r.s.Release(g, p.ID, p.Count)
		}
	}
}

func (r *streamReader) readConsumer(g *keyspace.Group, pending map[keyspace.ID]keyspace.Pending) {
	name := r.string(nil)
	c := keyspace.Consumer{Seen: int64(r.uint64())}
	if c.Active = c.Seen; r.id >= typeStream3 {
		c.Active = int64(r.uint64())
	}
	c.Seen, c.Active = max(c.Seen, 0), max(c.Active, -1)
	if _, exists := r.s.Consumer(g, name); exists || r.bad {
		r.bad = true
		return
	}
	r.s.PutConsumer(g, name, &c)
	for n := r.number(); n > 0 && !r.bad; n-- {
		id := r.rawID()
		p, exists := pending[id]
		if !exists {
			r.bad = true
			return
		}
		delete(pending, id)
		r.s.Deliver(g, &c, p)
	}
}
