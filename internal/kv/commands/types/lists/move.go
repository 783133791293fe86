package lists

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// Move pops an element from source, pushes it onto destination, which may be the same list, and replies with it. If a
// key has another type, it writes an error reply. If source is empty, it writes nothing and returns false.
func Move(c *command.Context, source, destination []byte, from, to End, r *command.Reply) (replied bool) {
	l, ok := c.List(source, r)
	if !ok {
		return true
	}
	if !l.Exists() {
		return false
	}
	into, ok := c.List(destination, r)
	if !ok || !r.HasRoom(into.Len(), 1) {
		return true
	}
	i := from.first(&l, 1)
	element := append(c.Scratch(), l.At(i)...)
	c.KeepScratch(element)
	l.Remove(i, 1)
	if string(source) != string(destination) {
		l.Save()
		l, _ = c.List(destination, r) // reopen, because Save may have moved its data
	}
	l.Insert(to.insertIndex(&l), element)
	l.Save()
	r.Bulk(element)
	return true
}

// LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>
func lMove(c *command.Context, args [][]byte, r *command.Reply) {
	from, ok := EndArg(args[3], r)
	if !ok {
		return
	}
	if to, ok := EndArg(args[4], r); ok && !Move(c, args[1], args[2], from, to, r) {
		r.Null()
	}
}

// RPOPLPUSH source destination
func rPopLPush(c *command.Context, args [][]byte, r *command.Reply) {
	if !Move(c, args[1], args[2], Right, Left, r) {
		r.Null()
	}
}
