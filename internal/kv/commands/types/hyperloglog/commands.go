package hyperloglog

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	errNotHLL  = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errCorrupt = "INVALIDOBJ Corrupted HLL object detected"
)

// stepsPerKey is what reading all registers costs a script. It cannot depend on recentEstimates, which differ between replicas.
const stepsPerKey = registers / 32

// open returns the HyperLogLog stored at key. On failure it writes an error reply.
func open(c *command.Context, key []byte, r *command.Reply) (it store.Item, ok bool) {
	it, ok = c.String(key, r)
	if ok && it.Exists() && !isHLL(it.Value) {
		r.Error(errNotHLL)
		return it, false
	}
	return it, ok
}

// mergeKey merges the HyperLogLog stored at key into s. On failure it writes an error reply.
func (s *sketch) mergeKey(c *command.Context, key []byte, r *command.Reply) (it store.Item, ok bool) {
	it, ok = open(c, key, r)
	if !ok || !it.Exists() {
		return it, ok
	}
	c.CountWork(stepsPerKey)
	if !s.merge(it.Value) {
		r.Error(errCorrupt)
		return it, false
	}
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
	if it.Exists() && !s.merge(it.Value) {
		r.Error(errCorrupt)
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
	c.KeepScratch(value)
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
			changed = c.Buffer(len(value))
			copy(changed, value)
			value = changed
		}
		setRank(changed[headerBytes:], i, rank)
	}
	if changed == nil {
		r.Int(0)
		return
	}
	changed[headerBytes-1] |= staleCacheBit
	c.Store.Set(args[1], changed, it.ExpireAt)
	r.Int(1)
}

// PFCOUNT key [key ...]
func count(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) == 2 {
		countOne(c, args[1], r)
		return
	}
	const registersPerElement = 64 // registers that cost as much as one collection element
	if c.ShouldOffload((len(args) - 1) * registers / registersPerElement) {
		return
	}
	var s sketch
	for _, key := range args[1:] {
		if _, ok := s.mergeKey(c, key, r); !ok {
			return
		}
	}
	r.Int(int64(s.estimate()))
}

func countOne(c *command.Context, key []byte, r *command.Reply) {
	it, ok := open(c, key, r)
	if !ok {
		return
	}
	if !it.Exists() {
		r.Int(0)
		return
	}
	estimate, ok := cachedEstimate(it.Value)
	if !ok {
		c.CountWork(stepsPerKey)
		estimate, ok = estimateOf(it.Value)
	}
	if !ok {
		r.Error(errCorrupt)
		return
	}
	r.Int(int64(estimate))
}

// PFMERGE destkey [sourcekey [sourcekey ...]]
func merge(c *command.Context, args [][]byte, r *command.Reply) {
	var s sketch
	allowSparse, expireAt := true, int64(0)
	for i, key := range args[1:] {
		it, ok := s.mergeKey(c, key, r)
		if !ok {
			return
		}
		if i == 0 {
			expireAt = it.ExpireAt
		}
		allowSparse = allowSparse && (!it.Exists() || it.Value[4] == sparse)
	}
	value := s.appendTo(c.Scratch(), allowSparse)
	c.Store.Set(args[1], value, expireAt)
	c.KeepScratch(value)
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
	case !isHLL(it.Value):
		r.Error(errNotHLL)
		return
	}
	isSparse := it.Value[4] == sparse
	switch subcommand := args[1]; {
	case command.Is(subcommand, "ENCODING") && isSparse:
		r.Simple("sparse")
	case command.Is(subcommand, "ENCODING"):
		r.Simple("dense")
	case command.Is(subcommand, "DECODE") && isSparse:
		r.BulkString(describe(it.Value))
	case command.Is(subcommand, "DECODE"):
		r.Error("ERR HLL encoding is not sparse")
	case command.Is(subcommand, "GETREG"), command.Is(subcommand, "TODENSE"):
		var s sketch
		if !s.merge(it.Value) {
			r.Error(errCorrupt)
			return
		}
		if isSparse {
			value := s.appendTo(c.Scratch(), false)
			c.Store.Set(args[2], value, it.ExpireAt)
			c.KeepScratch(value)
		}
		if command.Is(subcommand, "TODENSE") {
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
		r.Error("ERR Unknown PFDEBUG subcommand '" + string(command.CString(subcommand)) + "'")
	}
}
