package redisimport

import (
	"fmt"
	"hash/fnv"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// fingerprint returns a hash of a value that is independent of its encoding, or 0 for a missing key. Hash fields that
// expire before horizon are ignored, since two servers drop them at different times.
func fingerprint(e *rdb.Entry, horizon int64) uint64 {
	h := valueHash{horizon: horizon}
	if e.Exists() {
		h.add(e)
	}
	return h.sum
}

// valueHash computes the fingerprint of a value that may come in parts.
type valueHash struct {
	horizon int64
	sum     uint64
	index   int // of the next element of a list
}

func (h *valueHash) add(e *rdb.Entry) {
	if e.Kind == store.Stream {
		h.sum += streamFingerprint(e)
		return
	}
	if e.Kind == store.Document {
		h.sum += hashOf([]byte("json"), documentText(e))
		return
	}
	rdb.ReadValue(e.Type, e.Value, func(x rdb.Element) {
		if x.ExpireAt != 0 && x.ExpireAt < h.horizon {
			return
		}
		if x.Score == 0 {
			x.Score = 0 // normalize -0
		}
		h.sum += hashOf(fmt.Appendf(nil, "%d %g %d %d", e.Kind, x.Score, x.ExpireAt, h.index), x.Name, x.Value)
		if e.Kind == store.List {
			h.index++
		}
	})
}

// streamFingerprint covers the entries, the groups and their pending entries. It omits what Redis changes without telling its
// replicas: delivery times and counts, and consumers without pending entries.
func streamFingerprint(e *rdb.Entry) uint64 {
	s, ok := rdb.DecodeStream(e.Type, e.Value)
	if !ok {
		return 0
	}
	sum := hashOf([]byte("stream"), s.State.Last.Append(nil))
	s.Each(func(id keyspace.ID, fields [][]byte) bool {
		sum += hashOf(append(makeArgs("entry", id.Append(nil)), fields...)...)
		return true
	})
	for _, g := range s.Groups {
		sum += hashOf([]byte("group"), g.Name, g.Last.Append(nil))
		for i := range g.Pending {
			sum += hashOf([]byte("pending"), g.Name, g.Pending[i].ID.Append(nil), g.Owner(&g.Pending[i]))
		}
	}
	return sum
}

func hashOf(parts ...[]byte) uint64 {
	h := fnv.New64a()
	for _, part := range parts {
		h.Write(append(formatInt(int64(len(part))), ':'))
		h.Write(part)
	}
	// FNV mixes its last bytes too weakly for hashes to be summed, so apply a finalizer.
	sum := h.Sum64()
	sum = (sum ^ sum>>32) * 0x9e3779b97f4a7c15
	return sum ^ sum>>29
}
