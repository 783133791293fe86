package keyspace

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// EncodingDefaults maps the Redis settings that select a collection's encoding to their defaults. Clients can change them for
// all partitions; see store.Settings. In ringkv they affect only the result of OBJECT ENCODING and the granularity of
// trimming a stream with ~.
var EncodingDefaults = map[string]int{
	"hash-max-listpack-entries": maxHashListpackEntries,
	"hash-max-listpack-value":   maxHashListpackValue,
	"list-max-listpack-size":    -2,
	"set-max-intset-entries":    maxIntsetEntries,
	"set-max-listpack-entries":  maxListpackEntries,
	"set-max-listpack-value":    maxListpackValue,
	"stream-node-max-entries":   100,
	"zset-max-listpack-entries": maxListpackEntries,
	"zset-max-listpack-value":   maxListpackValue,
}

// settingsReader reads the encoding settings. changed records whether any setting read so far has been overridden.
type settingsReader struct {
	st      *store.Store
	changed bool
}

func (r *settingsReader) setting(name string) int {
	n, err := strconv.Atoi(string(r.st.Metadata(store.Settings, name)))
	if err != nil {
		return EncodingDefaults[name]
	}
	r.changed = true
	return n
}

// EncodingBySettings returns the encoding that Redis would use for the hash under the current settings. The Mark tracks
// only the defaults, so with other settings it inspects the current fields.
func (h *Hash) EncodingBySettings() string {
	p := settingsReader{st: h.st}
	limit, size := p.setting("hash-max-listpack-entries"), p.setting("hash-max-listpack-value")
	if !p.changed {
		return h.Encoding()
	}
	encoding, n := "listpack", 0
	h.Each(func(f Field) bool {
		n++
		if f.ExpireAt != 0 {
			encoding = "listpackex"
		}
		if n > limit || len(f.Name) > size || len(f.Value) > size {
			encoding = "hashtable"
		}
		return encoding != "hashtable"
	})
	return encoding
}

// EncodingBySettings is like Hash.EncodingBySettings for a set.
func (s *Set) EncodingBySettings() string {
	p := settingsReader{st: s.st}
	integers, limit, size := p.setting("set-max-intset-entries"), p.setting("set-max-listpack-entries"), p.setting("set-max-listpack-value")
	if !p.changed {
		return s.Encoding()
	}
	if s.Mark() == encodingListpack {
		integers = 0 // the set has held a non-integer
	}
	integers, limit = min(integers, math.MaxInt-1), min(limit, math.MaxInt-1)
	n := 0
	s.Each(0, func(member []byte) bool {
		n++
		if n > integers || !isInteger(member) {
			integers = -1
		}
		if n > limit || len(member) > size {
			limit = -1
		}
		return max(integers, limit) >= 0
	})
	switch {
	case integers >= 0:
		return "intset"
	case limit >= 0:
		return "listpack"
	}
	return "hashtable"
}

// EncodingBySettings is like Hash.EncodingBySettings for a sorted set.
func (s *SortedSet) EncodingBySettings() string {
	p := settingsReader{st: s.st}
	limit, size := p.setting("zset-max-listpack-entries"), p.setting("zset-max-listpack-value")
	if !p.changed {
		return s.Encoding()
	}
	encoding, n := "listpack", 0
	s.Each(0, func(member []byte, _ float64) bool {
		n++
		if n > limit || len(member) > size {
			encoding = "skiplist"
		}
		return encoding == "listpack"
	})
	return encoding
}

// EncodingBySettings is like Hash.EncodingBySettings for a list.
func (l *List) EncodingBySettings() string {
	const header, each = 7, 2 // approximate listpack overhead
	p := settingsReader{st: l.st}
	limit, bytes := p.setting("list-max-listpack-size"), 8<<10
	if !p.changed {
		return l.Encoding()
	}
	if limit < 0 { // a size class from 4 to 64 KiB
		limit, bytes = math.MaxInt, 2<<10<<min(-limit, 5)
	}
	if l.Len() > max(limit, 1) {
		return "quicklist"
	}
	bytes -= header
	l.Each(0, func(element []byte) bool {
		bytes -= len(element) + each
		return bytes >= 0
	})
	if bytes < 0 {
		return "quicklist"
	}
	return "listpack"
}

// NodeEntries returns the number of entries that Redis would store per stream node.
func (s *Stream) NodeEntries() int {
	const limit = 1 << 20
	p := settingsReader{st: s.st}
	if n := p.setting("stream-node-max-entries"); n > 0 {
		return min(n, limit)
	}
	return EncodingDefaults["stream-node-max-entries"]
}
