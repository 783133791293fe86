package keys

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// RENAME key newkey
func rename(c *command.Context, args [][]byte, r *command.Reply) {
	if !c.Head(args[1]).Exists() {
		r.Error(command.ErrNoSuchKey)
		return
	}
	if !bytes.Equal(args[1], args[2]) {
		c.Store.Rename(args[1], args[2])
	}
	r.OK()
}

// RENAMENX key newkey
func renameNX(c *command.Context, args [][]byte, r *command.Reply) {
	if !c.Head(args[1]).Exists() {
		r.Error(command.ErrNoSuchKey)
		return
	}
	if c.Head(args[2]).Exists() {
		r.Int(0)
		return
	}
	c.Store.Rename(args[1], args[2])
	r.Int(1)
}

// COPY source destination [DB destination-db] [REPLACE]
func copyKey(c *command.Context, args [][]byte, r *command.Reply) {
	replace := false
	for i := 3; i < len(args); i++ {
		switch {
		case command.Is(args[i], "REPLACE"):
			replace = true
		case command.Is(args[i], "DB") && i+1 < len(args):
			i++
			if _, ok := command.DatabaseArg(args[i], "", r); !ok { // the stored destination key already encodes the database
				return
			}
		default:
			r.Error(command.ErrSyntax)
			return
		}
	}
	if bytes.Equal(args[1], args[2]) {
		r.Error("ERR source and destination objects are the same")
		return
	}
	if !c.Head(args[1]).Exists() || !replace && c.Head(args[2]).Exists() {
		r.Int(0)
		return
	}
	c.Store.Copy(args[1], args[2])
	r.Int(1)
}

// copyDatabase returns the database named by the last DB option of COPY.
func copyDatabase(args [][]byte) (database int, ok bool) {
	for i := 3; i+1 < len(args); i++ {
		if command.Is(args[i], "DB") {
			i++
			database, ok = command.DatabaseArg(args[i], "", new(command.Reply))
		}
	}
	return database, ok
}

// copyFormat returns the batch format that a COPY call requires. Databases other than 0 need format 4.
func copyFormat(args [][]byte) int {
	if database, _ := copyDatabase(args); database > 0 {
		return formats.Databases
	}
	return formats.Base
}

func copyLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	it, _ := st.Head(args[1])
	if it.IsCold() {
		return args[2], st.SizeOf(args[1], it)
	}
	return args[2], st.ResidentSizeOf(args[1], it) // the copy shares the cold leaves
}
