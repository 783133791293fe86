package keys

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// SWAPDB locks all partitions that hold either database, exports the keys of both, and imports each key into the other
// database. It uses these internal commands:
//
//	RINGKV.SWAPDB first second [partition-key ...]              the router adds the keys; see ring.WholePartitionKey
//	RINGKV.SWAPDB.WHOLE first second [partition-key ...]        the same, if all databases are single-partition
//	RINGKV.SWAPDB.LOOK partition-key first second               exports both databases; see store.Store.Export
//	RINGKV.SWAPDB.FILL partition-key first second payload ...   replaces both databases with the payloads
//
// If both databases are in one partition, it performs all steps in a single command.

var (
	swapping      = swappingSpec("ringkv.swapdb", ring.Spread)
	swappingWhole = swappingSpec("ringkv.swapdb.whole", ring.Whole)
	swapLook      = &command.Spec{
		Name: "ringkv.swapdb.look", Arity: 4, Format: formats.Databases,
		Flags: command.ReadOnly | command.Internal | command.Inner, Scope: command.Key, KeySpecs: command.OneKey(command.KeyRO),
		Run: lookAtDatabases,
	}
	swapFill = &command.Spec{
		Name: "ringkv.swapdb.fill", Arity: -4, Format: formats.Databases,
		Flags: command.Write | command.DenyOOM | command.Internal | command.Inner, Scope: command.Key, KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run: fillDatabases,
	}
)

// SwapCommands lists the internal commands that implement SWAPDB.
var Swapping = []*command.Spec{swapping, swappingWhole, swapLook, swapFill}

func swappingSpec(name string, layout ring.Layout) *command.Spec {
	apart := func(args [][]byte) *command.Steps { return swapApart(layout, args) }
	return &command.Spec{
		Name: name, Arity: -3, Format: formats.Databases,
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Partitions, Merge: command.MergeOK,
		KeySpecs: []command.KeySpec{{Flags: command.KeyRW | command.KeyUpdate, Begin: 3, Last: -1, Step: 1}},
		Run:      func(c *command.Context, args [][]byte, r *command.Reply) { swap(c, apart, args, r) },
		Apart:    apart,
		Asked:    func(args [][]byte) [][]byte { return append([][]byte{[]byte("swapdb")}, args[1:3]...) },
	}
}

var errSwapTooLong = "ERR the two databases hold more than " + strconv.Itoa(command.MaxGathered>>20) +
	" MiB, too much to be exchanged at one moment: have clients SELECT the other one, or MOVE the keys. Nothing has changed"

// cannotSwap handles SWAPDB in transactions and scripts, where it is not translated to an internal command.
func cannotSwap(_ *command.Context, _ [][]byte, r *command.Reply) {
	r.Error("ERR SWAPDB cannot be part of a transaction or a script")
}

// parseDatabasePair parses two database numbers.
func databasesIn(args [][]byte, r *command.Reply) (first, second int, ok bool) {
	if first, ok = command.DatabaseArg(args[0], "", r); ok {
		second, ok = command.DatabaseArg(args[1], "", r)
	}
	return first, second, ok
}

func swap(c *command.Context, apart func([][]byte) *command.Steps, args [][]byte, r *command.Reply) {
	steps := apart(append(args[:3:3], ring.Everything(0, 0)))
	replies := make([][]byte, len(steps.Look))
	for i, look := range steps.Look {
		var found command.Reply
		lookAtDatabases(c, look, &found)
		replies[i] = found.Buf
	}
	for _, fill := range steps.Act(replies, r) {
		fillDatabases(c, fill, new(command.Reply))
	}
}

func swapApart(layout ring.Layout, args [][]byte) *command.Steps {
	var answer command.Reply
	first, second, ok := databasesIn(args[1:], &answer)
	if !ok {
		return command.Refused(answer.Buf)
	}
	if first == second {
		answer.OK()
		return command.Refused(answer.Buf)
	}
	everything, steps := args[3:], &command.Steps{}
	for _, all := range everything {
		steps.Look = append(steps.Look, append([][]byte{[]byte(swapLook.Name), all}, args[1:3]...))
	}
	steps.Act = func(replies [][]byte, r *command.Reply) [][][]byte {
		x := exchange{layout: layout, first: first, second: second, held: [2]*store.Store{store.New(0), store.New(0)}}
		if !x.take(replies, r) {
			return nil
		}
		r.OK()
		parcels := x.parcels(everything)
		fills := make([][][]byte, len(everything))
		for i, all := range everything {
			fills[i] = append(append([][]byte{[]byte(swapFill.Name), all}, args[1:3]...), parcels[i][:]...)
		}
		return fills
	}
	return steps
}

// swapState holds the exported contents of the two databases.
type exchange struct {
	layout        ring.Layout
	first, second int
	held          [2]*store.Store
}

// load decodes the export replies. On failure it writes an error reply.
func (x *exchange) take(replies [][]byte, r *command.Reply) bool {
	size := 0
	for _, reply := range replies {
		parcel, ok := command.Text(reply)
		if !ok {
			r.Buf = append(r.Buf, reply...)
			return false
		}
		if size += len(parcel); size > command.MaxGathered+command.MaxGathered/8 {
			r.Error(errSwapTooLong)
			return false
		}
		if _, err := store.Distribute(bytes.NewReader(parcel), x.holder, 0); err != nil {
			r.Error("ERR " + err.Error())
			return false
		}
	}
	return true
}

func (x *exchange) holder(key []byte) *store.Store {
	if ring.Database(key) == x.first {
		return x.held[0]
	}
	return x.held[1]
}

// export renames every key into the other database and returns the payloads for each partition. partitionKeys
// identifies the partitions in ascending slot order.
func (x *exchange) parcels(everything [][]byte) [][2][]byte {
	out := make([][2][]byte, len(everything))
	for i, database := range []int{x.second, x.first} {
		var names [][]byte
		each(x.held[i], func(key []byte, _ store.Item) bool {
			names = append(names, bytes.Clone(key))
			return true
		})
		shares := make([][][]byte, len(everything))
		for _, before := range names {
			_, name := ring.Named(before)
			after := x.layout.Stored(nil, database, name)
			x.held[i].Rename(before, after)
			at := len(everything) - 1
			for at > 0 && ring.Slot(everything[at]) > ring.Slot(after) {
				at--
			}
			shares[at] = append(shares[at], after)
		}
		for at := range shares {
			out[at][i] = x.held[i].Pack(shares[at])
		}
	}
	return out
}

// eachKey calls f for each key until f returns false.
func each(st *store.Store, f func(key []byte, it store.Item) bool) {
	for cursor, more := uint64(0), true; more; more = more && cursor != 0 {
		cursor = st.Scan(cursor, 1000, func(key []byte, it store.Item) bool {
			more = f(key, it)
			return more
		})
	}
}

func lookAtDatabases(c *command.Context, args [][]byte, r *command.Reply) {
	first, second, ok := databasesIn(args[2:], r)
	if !ok {
		return
	}
	var keys [][]byte
	size := int64(0)
	if c.Store.Database(first).Keys+c.Store.Database(second).Keys > 0 {
		each(c.Store, func(key []byte, it store.Item) bool {
			if in := ring.Database(key); (in == first || in == second) && !it.Expired(c.Now) {
				keys = append(keys, key)
				size += c.Store.SizeOf(key, it)
			}
			return size <= command.MaxGathered
		})
	}
	if size > command.MaxGathered {
		r.Error(errSwapTooLong)
		return
	}
	r.Bulk(c.Store.Pack(keys))
}

func fillDatabases(c *command.Context, args [][]byte, r *command.Reply) {
	first, second, ok := databasesIn(args[2:], r)
	if !ok {
		return
	}
	c.Store.ClearDatabase(first)
	c.Store.ClearDatabase(second)
	before := c.Store.Revision()
	for _, parcel := range args[4:] {
		if err := c.Store.Unpack(parcel); err != nil {
			r.Error("ERR " + err.Error())
			return
		}
	}
	if c.Fed != nil { // wake blocked clients
		each(c.Store, func(key []byte, it store.Item) bool {
			if it.Version > before {
				c.Fed(key)
			}
			return true
		})
	}
	r.OK()
}
