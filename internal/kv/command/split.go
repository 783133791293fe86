package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A partition gives half of its slots to a new one by an entry in its log; see replica/split.go. Whoever routes a
// call may not know of that yet. So a call says how often its partition had been split as far as its router knows,
// and only a replica that agrees executes it. What nodes ask of each other is told by its keys instead.

// SplitOff is what a partition was told to do by RINGKV.SPLIT.
type SplitOff struct {
	Into   uint32 // the number of the new partition
	Splits int    // how often the partition had been split before
}

var splitSpec = &Spec{
	Name: "ringkv.split", Arity: 3, Format: formats.Splits, Flags: Write | Internal, Scope: OnePartition,
	Run: func(c *Context, args [][]byte, r *Reply) {
		into, err := strconv.ParseUint(string(args[1]), 10, 32)
		splits, err2 := strconv.Atoi(string(args[2]))
		if err != nil || err2 != nil {
			r.Error(ErrNotInteger)
			return
		}
		c.Split = &SplitOff{Into: uint32(into), Splits: splits}
		r.OK()
	},
}

// Splitting has the command by which a partition is split.
var Splitting = []*Spec{splitSpec}

// Split returns the command by which a partition is split.
func Split(s SplitOff) [][]byte {
	return [][]byte{[]byte(splitSpec.Name), strconv.AppendUint(nil, uint64(s.Into), 10), strconv.AppendInt(nil, int64(s.Splits), 10)}
}

// longestSplit is more than the bytes of a batch that splits a partition: it has nothing else.
const longestSplit = 100

// Into returns the partition that a batch makes, by a split; false if it makes none.
func (b Batch) Into() (partition uint32, ok bool) {
	if len(b.rest) > longestSplit {
		return 0, false
	}
	args, ok := b.Next(nil)
	if !ok || string(args[0]) != splitSpec.Name || len(args) != splitSpec.Arity {
		return 0, false
	}
	into, err := strconv.ParseUint(string(args[1]), 10, 32)
	return uint32(into), err == nil
}

// CountsSplits tells whether calls say how often their partition was split.
func (s *Spec) CountsSplits() bool { return s.Flags&(Internal|Inner) == 0 || s.OfPartition }

// IsAstray tells whether a call has come to a partition that has given away some of what it may be about. It needs
// the store's lock for reading.
func (c *Call) IsAstray(st *store.Store) bool {
	splits := st.Splits()
	if c.Spec.CountsSplits() {
		return c.Splits != splits
	}
	return splits > 0 && c.Spec.AnyKey(c.Args, func(key []byte) bool {
		if ring.IsEverything(key) {
			return ring.SplitsOf(key) != splits
		}
		return !st.Has(key)
	})
}
