package rdb

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// Stream is a stream value decoded for a client. Its entries stay in the value until Each reads them.
//
// Unlike ReadStream, which defines what RESTORE accepts and therefore cannot change, it has no size limit.
type Stream struct {
	State  keyspace.StreamState
	Length uint64
	// Bytes is the uncompressed size of all field names and values.
	Bytes  uint64
	Groups []StreamGroup
	// Idempotency and Messages are the state of XADD IDMP.
	Idempotency keyspace.Idempotency
	Messages    []keyspace.Message

	value []byte
}

// StreamGroup is a consumer group.
type StreamGroup struct {
	Name []byte
	Last keyspace.ID
	// Read is the group's entries-read counter, or -1 if it is unknown.
	Read      int64
	Consumers [][]byte
	// Pending is sorted by ID.
	Pending []StreamPending
	// Released has the indexes into Pending of the entries without a consumer, in the order of their release.
	Released []int
}

// StreamPending is an entry that was delivered and not acknowledged.
type StreamPending struct {
	ID        keyspace.ID
	Delivered int64
	Count     uint64
	// Consumer is an index into the group's Consumers, or -1 for an entry that XNACK has released.
	Consumer int
}

// Owner returns the name of a pending entry's consumer, which is empty if it has none.
func (g *StreamGroup) Owner(p *StreamPending) []byte {
	if p.Consumer < 0 {
		return []byte{}
	}
	return g.Consumers[p.Consumer]
}

// DecodeStream checks and decodes a stream value of the given type. The result refers to value.
func DecodeStream(id byte, value []byte) (*Stream, bool) {
	s := &Stream{value: value, Idempotency: keyspace.DefaultIdempotency}
	top := keyspace.ID{}
	r := s.readEntries(func(id keyspace.ID, fields [][]byte) bool {
		s.Length, top = s.Length+1, id
		for _, f := range fields {
			s.Bytes += uint64(len(f))
		}
		return true
	})
	length := r.number()
	s.State = keyspace.StreamState{Last: r.streamID(), Added: length}
	if id >= typeStream2 {
		r.streamID() // first ID
		s.State.Deleted, s.State.Added = r.streamID(), r.number()
	}
	for groups := r.number(); groups > 0 && !r.bad; groups-- {
		s.Groups = append(s.Groups, r.streamGroup(id))
	}
	if id >= typeStream4 {
		s.Idempotency, s.Messages = r.idempotency()
	}
	return s, !r.bad && s.Idempotency.IsValid() && length == s.Length && s.State.Last.Compare(top) >= 0
}

// Each calls f for each entry in order, until f returns false. The fields alternate between names and values, and are
// valid only during the call.
func (s *Stream) Each(f func(id keyspace.ID, fields [][]byte) bool) { s.readEntries(f) }

func (s *Stream) readEntries(f func(id keyspace.ID, fields [][]byte) bool) *reader {
	r := &reader{rest: s.value, budget: math.MaxUint64}
	last, more := keyspace.ID{}, true
	for packs := r.number(); packs > 0 && !r.bad && more; packs-- {
		r.streamPack(last, func(id keyspace.ID, fields [][]byte) { last, more = id, more && f(id, fields) })
	}
	return r
}

func (r *reader) streamGroup(id byte) StreamGroup {
	g := StreamGroup{Name: r.string(nil), Last: r.streamID(), Read: -1}
	if id >= typeStream2 {
		g.Read = max(int64(r.number()), -1)
	}
	for n := r.number(); n > 0 && !r.bad; n-- {
		g.Pending = append(g.Pending, StreamPending{ID: r.rawID(), Delivered: int64(r.uint64()), Count: r.number(), Consumer: -1})
	}
	slices.SortFunc(g.Pending, func(a, b StreamPending) int { return a.ID.Compare(b.ID) })
	unowned := uint64(len(g.Pending))
	for n := r.number(); n > 0 && !r.bad; n-- {
		g.Consumers = append(g.Consumers, r.string(nil))
		if r.take(8); id >= typeStream3 { // seen time, then active time
			r.take(8)
		}
		for owned := r.number(); owned > 0 && !r.bad; owned-- {
			i, found := g.find(r.rawID())
			if r.bad = r.bad || !found || g.Pending[i].Consumer >= 0; !r.bad {
				g.Pending[i].Consumer = len(g.Consumers) - 1
				unowned--
			}
		}
	}
	if id >= typeStream5 {
		for n := r.number(); n > 0 && !r.bad; n-- {
			i, found := g.find(r.rawID())
			r.bad = r.bad || !found || g.Pending[i].Consumer >= 0
			g.Released = append(g.Released, i)
		}
	}
	r.bad = r.bad || unowned != uint64(len(g.Released))
	return g
}

func (g *StreamGroup) find(id keyspace.ID) (i int, found bool) {
	return slices.BinarySearchFunc(g.Pending, id, func(p StreamPending, id keyspace.ID) int { return p.ID.Compare(id) })
}
