package keys

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
)

// DEL key [key ...], UNLINK key [key ...]
func del(c *command.Context, args [][]byte, r *command.Reply) {
	n := int64(0)
	for _, key := range args[1:] {
		seen := c.Head(key).Exists() // an expired key is deleted but not counted
		c.Store.Delete(key)
		if seen {
			n++
		}
	}
	r.Int(n)
}

// EXISTS key [key ...], TOUCH key [key ...]
func exists(c *command.Context, args [][]byte, r *command.Reply) {
	n := int64(0)
	for _, key := range args[1:] {
		if c.Head(key).Exists() {
			n++
		}
	}
	r.Int(n)
}

// TYPE key
func typeOf(c *command.Context, args [][]byte, r *command.Reply) {
	if it := c.Head(args[1]); it.Exists() {
		r.Simple(valuetype.Of(it.Kind).Name)
		return
	}
	r.Simple("none")
}

// DBSIZE. Keys that have expired count until they are deleted.
func dbSize(c *command.Context, _ [][]byte, r *command.Reply) {
	r.Int(int64(c.Store.Database(c.Database).Keys))
}

// FLUSHALL [ASYNC | SYNC]
func flushAll(c *command.Context, args [][]byte, r *command.Reply) {
	flush(args, r, func() {
		c.Store.Clear()
		c.DropIndexes(command.AllDatabases)
	})
}

// FLUSHDB [ASYNC | SYNC]
func flushDatabase(c *command.Context, args [][]byte, r *command.Reply) {
	flush(args, r, func() {
		c.Store.ClearDatabase(c.Database)
		c.DropIndexes(command.DatabaseSet(0).With(c.Database))
	})
}

func flush(args [][]byte, r *command.Reply, empty func()) {
	if len(args) > 2 || len(args) == 2 && !command.Is(args[1], "ASYNC") && !command.Is(args[1], "SYNC") {
		r.Error(command.ErrSyntax)
		return
	}
	empty()
	r.OK()
}
