package twophase

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file has the participants' side of package node/txn/legacygather, and what that needs of a Plan. The commands stay for as long as
// logs from before formats.Workspaces can be replayed, and RINGKV.STORE and a streamed SWAPDB also import values with PUT:
//
//	RINGKV.PACK key [key ...]          exports the values; see store.Store.Export
//	RINGKV.PUT values key [key ...]    imports the values, and deletes the keys that are not among them

// gathering is the part of a Plan that is zero unless Gather has been called.
type gathering struct {
	execute func(packed [][]byte) (writes *routing.Fanout, reply *command.Reply)
	// SkipMemoryCheck keeps the participants from rejecting steps for lack of memory.
	SkipMemoryCheck bool
	// Grown has the bytes that the keys of each partition have gained, and Messages and Lookups the other effects of the commands.
	Grown    map[uint32]int64
	Messages []command.Message
	Lookups  command.Lookups
}

// Gather gives steps to a plan that Combines: it reads the whole values of the watched keys and of keys. PlanWrites passes each
// participant's reply to execute, which returns commands made by Put, or nil to give up.
func (p *Plan) Gather(keys [][]byte, execute func(packed [][]byte) (writes *routing.Fanout, reply *command.Reply)) {
	for _, key := range keys {
		p.addKey(p.owner(key), key)
	}
	p.reads, p.execute = routing.NewFanout(p.Router), execute
	for _, at := range p.Participants {
		p.reads.Add(packSpec, request(at.Partition, packSpec, at.Keys).Args, 2)
	}
}

// UnvalidatedRead is like ValidatedRead, but ignores concurrent changes.
func (p *Plan) UnvalidatedRead(at *Participant) Request { return p.read(at, nil) }

// Put adds the command that copies keys of one partition from a store, or deletes those that it lacks.
func Put(writes *routing.Fanout, from *store.Store, keys [][]byte) {
	writes.Add(putSpec, request(0, putSpec, keys, from.Export(keys)).Args, 2)
}

// ErrGatherTooLarge is the reply to a call whose values exceed command.MaxGatheredBytes.
var ErrGatherTooLarge = "ERR these keys are in different partitions and their values exceed " + strconv.Itoa(command.MaxGatheredBytes>>20) +
	" MiB in total: give the keys the same {hash tag}, or use a single-partition database (SELECT 1)"

var packSpec = &command.Spec{
	Name: "ringkv.pack", Arity: -2, Format: formats.Transactions, Flags: command.ReadOnly | command.Internal | command.Nestable,
	Scope: command.Keys, KeySpecs: command.AllKeys(1, command.KeyRO), Merge: command.MergeConcat,
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		// Expiry is evaluated here, at the current time. The commands run with their transaction's start time, which
		// may be earlier.
		bytes, live := int64(0), make([][]byte, 0, len(args)-1)
		for _, key := range args[1:] {
			if it := c.Item(key); it.Exists() {
				bytes, live = bytes+c.Store.SizeOf(key, it), append(live, key)
			}
		}
		if bytes > command.MaxGatheredBytes {
			r.Error(ErrGatherTooLarge)
			return
		}
		if !r.SkipsUnread(bytes) {
			r.Bulk(c.Store.Export(live))
		}
	},
}

var putSpec = &command.Spec{
	Name: "ringkv.put", Arity: -3, Format: formats.Transactions, Flags: command.Write | command.DenyOOM | command.Internal | command.Nestable,
	Scope: command.Key, KeySpecs: []command.KeySpec{{Flags: command.KeyOW | command.KeyUpdate, Begin: 2, Last: -1, Step: 1}},
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		revision := c.Store.Revision()
		if err := c.Store.Import(args[1]); err != nil {
			r.Error("ERR " + err.Error())
			return
		}
		for _, key := range args[2:] {
			if it, found := c.Store.Head(key); found && it.Version <= revision {
				c.Store.Delete(key)
			}
		}
		r.OK()
	},
}
