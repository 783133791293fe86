package legacy

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Before formats.Workspaces, SWAPDB locked all partitions that hold either database, exported the keys of both, and
// imported each key into the other database. Later formats stream them; see twophase.SwapPage. It used these internal commands:
//
//	RINGKV.SWAPDB.LOOK partition-key first second               exports both databases; see store.Store.Export
//	RINGKV.SWAPDB.FILL partition-key first second payload ...   replaces both databases with the payloads
//
// If both databases are in one partition, it performs all steps in a single command. The size limit and the order of the keys
// then depend on a replica's memory layout, which can make replicas diverge.

var (
	swapExport = &command.Spec{
		Name: "ringkv.swapdb.look", Arity: 4, Format: formats.Databases,
		Flags: command.ReadOnly | command.Internal | command.Nestable, Scope: command.Key, KeySpecs: command.OneKey(command.KeyRO),
		Run: exportDatabases,
	}
	swapImport = &command.Spec{
		Name: "ringkv.swapdb.fill", Arity: -4, Format: formats.Databases,
		Flags: command.Write | command.DenyOOM | command.Internal | command.Nestable, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      importDatabases,
	}
)

// ImplementSwap sets Run and Phases in the internal form of SWAPDB for each layout, and returns the further commands that those need.
func ImplementSwap(swaps map[ring.Layout]*command.Spec) []*command.Spec {
	for layout, spec := range swaps {
		spec.Run = func(c *command.Context, args [][]byte, r *command.Reply) { swapInPartition(c, layout, args, r) }
		spec.Phases = func(args [][]byte) *command.Phases { return swapPhases(layout, args) }
	}
	return []*command.Spec{swapExport, swapImport}
}

// parseDatabasePair parses two database numbers.
func parseDatabasePair(args [][]byte, r *command.Reply) (first, second int, ok bool) {
	if first, ok = command.DatabaseArg(args[0], "", r); ok {
		second, ok = command.DatabaseArg(args[1], "", r)
	}
	return first, second, ok
}

// swapInPartition swaps two databases of one partition.
func swapInPartition(c *command.Context, layout ring.Layout, args [][]byte, r *command.Reply) {
	steps := swapPhases(layout, append(args[:3:3], ring.WholePartitionKey(0, 0)))
	replies := make([][]byte, len(steps.Reads))
	for i, read := range steps.Reads {
		var found command.Reply
		exportDatabases(c, read, &found)
		replies[i] = found.Buf
	}
	for _, fill := range steps.Writes(replies, r) {
		importDatabases(c, fill, new(command.Reply))
	}
}

func swapPhases(layout ring.Layout, args [][]byte) *command.Phases {
	var answer command.Reply
	first, second, ok := parseDatabasePair(args[1:], &answer)
	if !ok {
		return command.Rejected(answer.Buf)
	}
	if first == second {
		answer.OK()
		return command.Rejected(answer.Buf)
	}
	// After splits, partition numbers are not in slot order.
	partitionKeys := slices.SortedFunc(slices.Values(args[3:]), func(a, b []byte) int { return cmp.Compare(ring.Slot(a), ring.Slot(b)) })
	steps := &command.Phases{}
	for _, all := range partitionKeys {
		steps.Reads = append(steps.Reads, append([][]byte{[]byte(swapExport.Name), all}, args[1:3]...))
	}
	steps.Writes = func(replies [][]byte, r *command.Reply) [][][]byte {
		x := swapState{layout: layout, first: first, second: second, contents: [2]*store.Store{store.New(0), store.New(0)}}
		if !x.load(replies, r) {
			return nil
		}
		r.OK()
		payloads := x.export(partitionKeys)
		fills := make([][][]byte, len(partitionKeys))
		for i, all := range partitionKeys {
			fills[i] = append(append([][]byte{[]byte(swapImport.Name), all}, args[1:3]...), payloads[i][:]...)
		}
		return fills
	}
	return steps
}

// swapState holds the exported contents of the two databases.
type swapState struct {
	layout        ring.Layout
	first, second int
	contents      [2]*store.Store
}

// load decodes the export replies. On failure it writes an error reply.
func (s *swapState) load(replies [][]byte, r *command.Reply) bool {
	size := 0
	for _, reply := range replies {
		payload, ok := command.Text(reply)
		if !ok {
			r.Buf = append(r.Buf, reply...)
			return false
		}
		size += len(payload)
		if size > command.MaxCopiedBytes+command.MaxCopiedBytes/8 {
			r.Error(command.ErrSwapTooLarge)
			return false
		}
		if _, err := store.Distribute(bytes.NewReader(payload), s.storeFor, 0); err != nil {
			r.Error("ERR " + err.Error())
			return false
		}
	}
	return true
}

func (s *swapState) storeFor(key []byte) *store.Store {
	if ring.Database(key) == s.first {
		return s.contents[0]
	}
	return s.contents[1]
}

// export renames every key into the other database and returns the payloads for each partition. partitionKeys
// identifies the partitions in ascending slot order.
func (s *swapState) export(partitionKeys [][]byte) [][2][]byte {
	out := make([][2][]byte, len(partitionKeys))
	for i, database := range []int{s.second, s.first} {
		var names [][]byte
		eachKey(s.contents[i], func(key []byte, _ store.Item) bool {
			names = append(names, bytes.Clone(key))
			return true
		})
		shares := make([][][]byte, len(partitionKeys))
		for _, before := range names {
			_, name := ring.ParseStoredKey(before)
			after := s.layout.AppendStoredKey(nil, database, name)
			s.contents[i].Rename(before, after)
			at := len(partitionKeys) - 1
			for at > 0 && ring.Slot(partitionKeys[at]) > ring.Slot(after) {
				at--
			}
			shares[at] = append(shares[at], after)
		}
		for at := range shares {
			out[at][i] = s.contents[i].Export(shares[at])
		}
	}
	return out
}

// eachKey calls f for each key until f returns false.
func eachKey(st *store.Store, f func(key []byte, it store.Item) bool) {
	for cursor, more := uint64(0), true; more; more = more && cursor != 0 {
		cursor = st.Scan(cursor, 1000, func(key []byte, it store.Item) bool {
			more = f(key, it)
			return more
		})
	}
}

func exportDatabases(c *command.Context, args [][]byte, r *command.Reply) {
	first, second, ok := parseDatabasePair(args[2:], r)
	if !ok {
		return
	}
	var keys [][]byte
	size := int64(0)
	if c.Store.Database(first).Keys+c.Store.Database(second).Keys > 0 {
		eachKey(c.Store, func(key []byte, it store.Item) bool {
			if in := ring.Database(key); (in == first || in == second) && !it.Expired(c.Now) {
				keys = append(keys, key)
				size += c.Store.SizeOf(key, it)
			}
			return size <= command.MaxCopiedBytes
		})
	}
	if size > command.MaxCopiedBytes {
		r.Error(command.ErrSwapTooLarge)
		return
	}
	r.Bulk(c.Store.Export(keys))
}

func importDatabases(c *command.Context, args [][]byte, r *command.Reply) {
	first, second, ok := parseDatabasePair(args[2:], r)
	if !ok {
		return
	}
	c.Store.ClearDatabase(first)
	c.Store.ClearDatabase(second)
	before := c.Store.Revision()
	for _, payload := range args[4:] {
		if err := c.Store.Import(payload); err != nil {
			r.Error("ERR " + err.Error())
			return
		}
	}
	if c.OnKeyReady != nil { // wake blocked clients
		eachKey(c.Store, func(key []byte, it store.Item) bool {
			if it.Version > before {
				c.OnKeyReady(key)
			}
			return true
		})
	}
	r.OK()
}
