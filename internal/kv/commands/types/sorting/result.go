package sorting

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// SORT_RO key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA]
func sortAndReply(c *command.Context, args [][]byte, r *command.Reply) {
	if o, ok := parse(args, false, r); ok {
		o.run(c, args[1], r)
	}
}

// SORT key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] [STORE destination]
func sortAndStore(c *command.Context, args [][]byte, r *command.Reply) {
	if o, ok := parse(args, true, r); ok {
		o.run(c, args[1], r)
	}
}

func (o *options) run(c *command.Context, key []byte, r *command.Reply) {
	if c.Partitions > 1 && !c.HasAllSlots && !o.checkSameSlot(key, r) {
		return
	}
	s, ok := open(c, key, r)
	if !ok {
		return
	}
	if o.noSort && (o.store != nil || c.InScript) && s.eachBack == nil {
		o.noSort, o.alpha = false, true // sets are unordered, so sort for determinism, as Redis does
	}
	elements, ok := o.selectElements(c, &s, r)
	switch {
	case !ok:
	case o.store != nil:
		o.storeResult(c, elements, r)
	default:
		o.reply(c, elements, r)
	}
}

const limitHint = "use LIMIT"

// values calls f with each element, or with the result of each GET pattern for it, until f returns false.
func (o *options) values(c *command.Context, elements [][]byte, f func(value []byte, found bool) bool) {
	for _, element := range elements {
		if len(o.gets) == 0 && !f(element, true) {
			return
		}
		for i := range o.gets {
			if !f(o.gets[i].lookup(c, element)) {
				return
			}
		}
	}
}

func (o *options) reply(c *command.Context, elements [][]byte, r *command.Reply) {
	begin := len(r.Buf)
	r.Array(len(elements) * max(1, len(o.gets)))
	o.values(c, elements, func(value []byte, found bool) bool {
		if found {
			r.Bulk(value)
		} else {
			r.Null()
		}
		return r.Fits(begin, limitHint)
	})
}

// storeResult stores the result as a list and replies with its length. Missing values become empty strings.
func (o *options) storeResult(c *command.Context, elements [][]byte, r *command.Reply) {
	var values [][]byte // cloned, because writing to the store invalidates its memory
	size, fits := 0, true
	o.values(c, elements, func(value []byte, _ bool) bool {
		size += len(value)
		if c.Workspace != nil { // storedLength cannot see the keys that the patterns have yet to fetch
			c.Workspace.Reserve(int64(size + len(values)*sliceBytes))
		}
		values = append(values, bytes.Clone(value))
		fits = size <= command.MaxReplyBytes
		return fits
	})
	if !fits {
		r.Error("ERR the list would have more than " + strconv.Itoa(command.MaxReplyBytes>>20) + " MiB: " + limitHint)
		return
	}
	if len(values) == 0 {
		c.Store.Delete(o.store)
	}
	l := keyspace.OpenList(c.Store, o.store, store.Item{})
	for _, value := range values {
		l.Insert(l.Len(), value)
	}
	l.Save()
	r.Int(int64(l.Len()))
}

// sampleSize is the number of elements sampled to estimate the result's size.
const sampleSize = 16

// storedLength estimates how many bytes SORT with STORE stores.
func storedLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	r := new(command.Reply)
	o, ok := parse(args, true, r)
	if !ok || o.store == nil {
		return args[1], 0
	}
	c := &command.Context{Store: st}
	s, ok := open(c, args[1], r)
	if !ok {
		return o.store, 0
	}
	from, to := o.limitRange(s.length)
	some := s.slice(0, min(sampleSize, to-from), false)
	size := 0
	o.values(c, some, func(value []byte, _ bool) bool {
		size += len(value) + 1
		return true
	})
	return o.store, int64(size) * int64(to-from) / int64(max(1, len(some)))
}

// cost is the Spec.Cost of SORT.
func cost(st *store.Store, args [][]byte) command.Cost {
	o, ok := parse(args, true, new(command.Reply))
	if !ok {
		return command.Cost{}
	}
	n := command.ElementCount(st, args[1], store.List, store.Set, store.SortedSet)
	from, to := o.limitRange(int(n))
	values, sorted := int64(to-from)*int64(max(len(o.gets), 1)), n
	switch {
	case o.noSort && (o.store == nil || command.ElementCount(st, args[1], store.Set) == 0):
		sorted = 0
	case n > maxSorted: // the command has a better error
		return command.Cost{}
	}
	const sortVisits = 10
	const lookupVisits, valueBytes = 2, 64 // a value is kept until it is stored, or is in a reply that is not measured first
	c := command.CostOfVisits(values*lookupVisits, args[1:2], func([]byte) int64 { return n })
	c.Visits += sorted * sortVisits
	c.Memory = sorted*(sliceBytes+entryBytes) + int64(to-from)*sliceBytes + values*valueBytes
	return c
}

// readCost is the Spec.Cost of SORT_RO, which reserves the memory for sorting itself.
func readCost(st *store.Store, args [][]byte) command.Cost {
	c := cost(st, args)
	c.Memory = 0
	return c
}
