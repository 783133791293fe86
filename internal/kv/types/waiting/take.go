package waiting

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

type run func(c *command.Context, args [][]byte, r *command.Reply)

// call executes the command that does the same without a time-out.
func call(c *command.Context, r *command.Reply, name string, args ...[]byte) {
	c.Table.Lookup([]byte(name)).Run(c, append([][]byte{[]byte(name)}, args...), r)
}

// hasty makes the arguments of a command that does the same as one with a time-out at the end, but waits for
// nothing.
func hasty(name string) func(args [][]byte) [][]byte {
	return func(args [][]byte) [][]byte { return append([][]byte{[]byte(name)}, args[1:len(args)-1]...) }
}

// first makes a command that pops one element from the first key that has some, and replies with
// the key as well: BLPOP key [key ...] timeout.
func first(pop string) run {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		last := len(args) - 1
		if _, ok := timeout(args[last], r); !ok {
			return
		}
		for _, key := range args[1:last] {
			if !c.Item(key).Exists() {
				continue
			}
			popped := command.Reply{Proto: r.Proto}
			call(c, &popped, pop, key)
			if popped.IsError() {
				r.Buf = append(r.Buf, popped.Buf...)
				return
			}
			n, elements := int64(1), popped.Buf
			if elements[0] == '*' { // a member and its score
				n, elements, _ = command.ReplyHeader(elements, '*')
			}
			r.Array(int(n) + 1)
			r.Key(key)
			r.Raw(elements)
			return
		}
		r.NullArray()
	}
}

// many makes a command whose time-out comes first, and is looked at last: BLMPOP timeout numkeys
// key [key ...] ...
func many(pop string) run {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		problem := command.Reply{}
		if _, ok := timeout(args[1], &problem); ok {
			call(c, r, pop, args[2:]...)
			return
		}
		nowhere, other := command.Context{Store: store.New(0), Now: c.Now, Table: c.Table}, command.Reply{}
		if call(&nowhere, &other, pop, args[2:]...); other.IsError() {
			problem = other
		}
		r.Buf = append(r.Buf, problem.Buf...)
	}
}

// move makes a command that moves an element: BLMOVE source destination ... timeout.
func move(as string) run {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		last := len(args) - 1
		for _, side := range args[3:last] {
			if !command.Is(side, "LEFT") && !command.Is(side, "RIGHT") {
				r.Error(command.ErrSyntax)
				return
			}
		}
		if _, ok := timeout(args[last], r); ok {
			call(c, r, as, args[1:last]...)
		}
	}
}
