package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// putSpec is RINGKV.PUT values key [key ...]. It imports whole values, and deletes the keys that are not among them.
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
