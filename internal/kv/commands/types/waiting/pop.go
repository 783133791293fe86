package waiting

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

type handler func(c *command.Context, args [][]byte, r *command.Reply)

// call executes the named nonblocking command.
func call(c *command.Context, r *command.Reply, name string, args ...[]byte) {
	c.Table.Lookup([]byte(name)).Run(c, append([][]byte{[]byte(name)}, args...), r)
}

// nonblockingArgs returns a function that rewrites a blocking call as the named nonblocking command, dropping the
// trailing timeout.
func nonblockingArgs(name string) func(args [][]byte) [][]byte {
	return func(args [][]byte) [][]byte { return append([][]byte{[]byte(name)}, args[1:len(args)-1]...) }
}

// popFirst returns the handler for a command like BLPOP key [key ...] timeout. It pops one element from the first
// non-empty key and replies with the key and the element.
func popFirst(pop string) handler {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		last := len(args) - 1
		if _, ok := parseTimeout(args[last], r); !ok {
			return
		}
		for _, key := range args[1:last] {
			if !c.Head(key).Exists() {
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

// popMany returns the handler for a command like BLMPOP timeout numkeys key [key ...]. The timeout comes first, but
// errors in the other arguments take precedence over an invalid timeout.
func popMany(pop string) handler {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		errReply := command.Reply{}
		if _, ok := parseTimeout(args[1], &errReply); ok {
			call(c, r, pop, args[2:]...)
			return
		}
		emptyCtx, other := command.Context{Store: store.New(0), Now: c.Now, Table: c.Table}, command.Reply{}
		if call(&emptyCtx, &other, pop, args[2:]...); other.IsError() {
			errReply = other
		}
		r.Buf = append(r.Buf, errReply.Buf...)
	}
}

// move returns the handler for a command like BLMOVE source destination ... timeout.
func move(as string) handler {
	return func(c *command.Context, args [][]byte, r *command.Reply) {
		last := len(args) - 1
		for _, side := range args[3:last] {
			if !command.Is(side, "LEFT") && !command.Is(side, "RIGHT") {
				r.Error(command.ErrSyntax)
				return
			}
		}
		if _, ok := parseTimeout(args[last], r); ok {
			call(c, r, as, args[1:last]...)
		}
	}
}
