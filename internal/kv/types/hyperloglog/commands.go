package hyperloglog

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const (
	errNoCounter = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errDamaged   = "INVALIDOBJ Corrupted HLL object detected"
)

// open returns the HyperLogLog stored at key. On failure it writes an error reply.
func open(c *command.Context, key []byte, r *command.Reply) (it store.Item, ok bool) {
	it, ok = c.String(key, r)
	if ok && it.Exists() && !isCounter(it.Value) {
		r.Error(errNoCounter)
		return it, false
	}
	return it, ok
}

// mergeKey merges the HyperLogLog stored at key into s. On failure it writes an error reply.
func (s *sketch) takeKey(c *command.Context, key []byte, r *command.Reply) (it store.Item, ok bool) {
	it, ok = open(c, key, r)
	if !ok || !it.Exists() {
		return it, ok
	}
	var other sketch
	if !other.read(it.Value) {
		r.Error(errDamaged)
		return it, false
	}
	s.take(&other)
	return it, true
}

// PFADD key [element [element ...]]
func add(c *command.Context, args [][]byte, r *command.Reply) {
	it, ok := open(c, args[1], r)
	if !ok {
		return
	}
	if it.Exists() && len(args) == 2 {
		r.Int(0)
		return
	}
	if it.Exists() && it.Value[4] == dense {
		addDense(c, args, it, r)
		return
	}
	var s sketch
	if it.Exists() && !s.read(it.Value) {
		r.Error(errDamaged)
		return
	}
	changed := !it.Exists()
	for _, element := range args[2:] {
		if i, rank := rankOf(element); s[i] < rank {
			s[i], changed = rank, true
		}
	}
	if !changed {
		r.Int(0)
		return
	}
	value := s.appendTo(c.Scratch(), true)
	c.Store.Set(args[1], value, it.ExpireAt)
	c.Keep(value)
	r.Int(1)
}

// addDense implements PFADD for the dense encoding without decoding it. It copies the value only if a register changes,
// which is rare.
func addDense(c *command.Context, args [][]byte, it store.Item, r *command.Reply) {
	var changed []byte
	value := it.Value
	for _, element := range args[2:] {
		i, rank := rankOf(element)
		if rankAt(value[headerBytes:], i) >= rank {
			continue
		}
		if changed == nil {
			changed = c.Room(len(value))
			copy(changed, value)
			value = changed
		}
		setRank(changed[headerBytes:], i, rank)
	}
	if changed == nil {
		r.Int(0)
		return
	}
	changed[headerBytes-1] |= outdated
	c.Store.Set(args[1], changed, it.ExpireAt)
	r.Int(1)
}

// PFCOUNT key [key ...]
func count(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) == 2 {
		it, ok := open(c, args[1], r)
		if !ok {
			return
		}
		if !it.Exists() {
			r.Int(0)
			return
		}
		if estimate, current := estimateIn(it.Value); current {
			r.Int(int64(estimate))
			return
		}
	}
	const together = 64 // registers that cost as much as one collection element
	if c.TakesLong((len(args) - 1) * registers / together) {
		return
	}
	var s sketch
	for _, key := range args[1:] {
		if _, ok := s.takeKey(c, key, r); !ok {
			return
		}
	}
	r.Int(int64(s.estimate()))
}

// PFMERGE destkey [sourcekey [sourcekey ...]]
func merge(c *command.Context, args [][]byte, r *command.Reply) {
	var s sketch
	maySparse, expireAt := true, int64(0)
	for i, key := range args[1:] {
		it, ok := s.takeKey(c, key, r)
		if !ok {
			return
		}
		if i == 0 {
			expireAt = it.ExpireAt
		}
		maySparse = maySparse && (!it.Exists() || it.Value[4] == sparse)
	}
	value := s.appendTo(c.Scratch(), maySparse)
	c.Store.Set(args[1], value, expireAt)
	c.Keep(value)
	r.OK()
}

// PFDEBUG <ENCODING | DECODE | GETREG | TODENSE> key
func debug(c *command.Context, args [][]byte, r *command.Reply) {
	it, ok := c.String(args[2], r)
	switch {
	case !ok:
		return
	case !it.Exists():
		r.Error("ERR The specified key does not exist")
		return
	case !isCounter(it.Value):
		r.Error(errNoCounter)
		return
	}
	isSparse := it.Value[4] == sparse
	switch what := args[1]; {
	case command.Is(what, "ENCODING") && isSparse:
		r.Simple("sparse")
	case command.Is(what, "ENCODING"):
		r.Simple("dense")
	case command.Is(what, "DECODE") && isSparse:
		r.BulkString(describe(it.Value))
	case command.Is(what, "DECODE"):
		r.Error("ERR HLL encoding is not sparse")
	case command.Is(what, "GETREG"), command.Is(what, "TODENSE"):
		var s sketch
		if !s.read(it.Value) {
			r.Error(errDamaged)
			return
		}
		if isSparse {
			value := s.appendTo(c.Scratch(), false)
			c.Store.Set(args[2], value, it.ExpireAt)
			c.Keep(value)
		}
		if command.Is(what, "TODENSE") {
			if isSparse {
				r.Int(1)
			} else {
				r.Int(0)
			}
			return
		}
		r.Array(registers)
		for _, rank := range s {
			r.Int(int64(rank))
		}
	default:
		r.Error("ERR Unknown PFDEBUG subcommand '" + string(command.CString(what)) + "'")
	}
}
