package command

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file has what commands need to know about tiering; see store.Loads.

// Missed reports whether the last attempt at a read lacked cold values, and therefore has no reply. The caller fetches Call.Loads
// without holding the store's lock, and runs the read again.
func (c *Call) Missed() bool { return c.Loads.Missed() }

// DropLoads frees the cold values that a read has fetched.
func (c *Call) DropLoads() {
	if c.Loads != nil {
		c.Loads.Release()
		c.Loads = nil
	}
}

// ReplyMark holds the limits of an empty reply.
type ReplyMark struct{ metering metering }

// Mark returns the argument for Rewind.
func (r *Reply) Mark() ReplyMark { return ReplyMark{r.metering} }

// Rewind empties a reply whose command may have been interrupted at any point. The reply keeps the memory that it has been charged for.
func (r *Reply) Rewind(to ReplyMark) {
	r.Reset()
	r.ReleaseWork()
	r.growth, r.start, r.limit = to.metering.growth, to.metering.start, to.metering.limit
}

// valueBlind are the writes that replace, delete or expire keys without reading their values. A reset of the time reads some, but
// waits for the disk instead, because it may change too many keys to be undone.
var valueBlind = []string{
	"set", "setex", "psetex", "setnx", "mset", "del", "unlink", "expire", "pexpire", "expireat", "pexpireat", "persist",
	"flushall", "flushdb", "ringkv.flushdb", "ringkv.expire", "ringkv.evict", "ringkv.trimrequests", ResetTimeName,
}

// IgnoresValues reports whether a write never needs a cold value, apart from store.Tiering.MayReadToExpire.
func (s *Spec) IgnoresValues(args [][]byte) bool {
	if s.ignoresValues && s.Name == "set" {
		return !slices.ContainsFunc(args[3:], func(option []byte) bool { return Is(option, "GET") || len(option) > 2 && Is(option[:2], "IF") })
	}
	return s.ignoresValues
}

// ValueBytes is the size of the values that a write names and needs in memory. Cold is the part that this replica has to read. Another one,
// or this one after a restart, may have to read All.
type ValueBytes struct{ All, Cold int64 }

// minLoadBytes is the size from which a value is worth counting in ValueBytes.
const minLoadBytes = 4 << 10

// ValueBytes leaves out scripts, whose keys may only be deleted, and the leaves of large collections. The caller must hold the store's
// read lock.
func (c *Call) ValueBytes(st *store.Store) (sum ValueBytes) {
	var seen map[string]bool
	add := func(s *Spec, args [][]byte) {
		if !s.IsWrite() || s.WhenFull != nil || s.IgnoresValues(args) {
			return
		}
		s.AnyKey(args, func(key []byte) bool {
			it, _ := st.Head(key)
			if it.Len() < minLoadBytes || seen[string(key)] {
				return false
			}
			if seen == nil {
				seen = map[string]bool{}
			}
			seen[string(key)] = true
			sum.All += int64(it.Len())
			if it.IsCold() {
				sum.Cold += int64(it.Len())
			}
			return false
		})
	}
	if c.Spec.Program == nil {
		add(c.Spec, c.Args)
	} else {
		c.Spec.forEachCommand(c.Args, add)
	}
	return sum
}

// CopiedBytes returns the size of the values that a write may load, or copy because a snapshot is open, including the declared keys of
// scripts. It skips the keys in seen, and adds the others. The caller must hold the store's read lock.
func (c *Call) CopiedBytes(st *store.Store, seen map[string]bool) (sum int64) {
	add := func(s *Spec, args [][]byte) {
		if !s.IsWrite() || s.replacesValues(args) {
			return
		}
		s.AnyKey(args, func(key []byte) bool {
			it, _ := st.Head(key)
			if it.Len() >= minLoadBytes && !seen[string(key)] {
				seen[string(key)] = true
				sum += int64(it.Len())
			}
			return false
		})
	}
	if c.Spec.Program == nil {
		add(c.Spec, c.Args)
	} else {
		c.Spec.forEachCommand(c.Args, add)
	}
	return sum
}

// popCount returns the count argument of a pop, or 0 if the command has none.
func (s *Spec) popCount(args [][]byte) int64 {
	switch s.Name {
	case "spop", "lpop", "rpop", "zpopmin", "zpopmax":
		if len(args) != 3 {
			return 0
		}
	case "lmpop", "zmpop", "blmpop", "bzmpop":
		if !Is(args[len(args)-2], "COUNT") {
			return 0
		}
	default:
		return 0
	}
	count, err := strconv.ParseInt(string(args[len(args)-1]), 10, 64)
	if err != nil {
		return 0
	}
	return max(count, 0)
}

// minLongPop is the count from which ColdPopBytes makes its estimate, which costs several times as much as a short pop.
const minLongPop = 8

// ColdPopBytes estimates how much cold data the pops of a call return. The caller must hold the store's read lock.
func (c *Call) ColdPopBytes(st *store.Store) (sum int64) {
	add := func(s *Spec, args [][]byte) {
		if count := s.popCount(args); count >= minLongPop {
			s.AnyKey(args, func(key []byte) bool {
				sum += st.ColdBytesOf(key, count)
				_, exists := st.Head(key)
				return exists
			})
		}
	}
	if c.Spec.Program == nil {
		add(c.Spec, c.Args)
	} else {
		c.Spec.forEachCommand(c.Args, add)
	}
	return sum
}

// ColdCopyBytes returns how much cold data the COPY commands of a call add. The caller must hold the store's read lock.
func (c *Call) ColdCopyBytes(st *store.Store) (sum int64) {
	coldSize := func(key []byte) int64 {
		it, _ := st.Head(key)
		return st.SizeOf(key, it) - st.ResidentSizeOf(key, it)
	}
	add := func(s *Spec, args [][]byte) {
		if s.Name == "copy" {
			sum += max(coldSize(args[1])-coldSize(args[2]), 0)
		}
	}
	if c.Spec.Program == nil {
		add(c.Spec, c.Args)
	} else {
		c.Spec.forEachCommand(c.Args, add)
	}
	return sum
}
