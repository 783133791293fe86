package lists

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// LPUSH key element [element ...]
func lPush(c *command.Context, args [][]byte, r *command.Reply) { push(c, args, Left, false, r) }

// RPUSH key element [element ...]
func rPush(c *command.Context, args [][]byte, r *command.Reply) { push(c, args, Right, false, r) }

// LPUSHX key element [element ...]
func lPushX(c *command.Context, args [][]byte, r *command.Reply) { push(c, args, Left, true, r) }

// RPUSHX key element [element ...]
func rPushX(c *command.Context, args [][]byte, r *command.Reply) { push(c, args, Right, true, r) }

func push(c *command.Context, args [][]byte, to End, mustExist bool, r *command.Reply) {
	l, ok := c.List(args[1], r)
	if !ok || !r.HasRoom(l.Len(), len(args)-2) {
		return
	}
	if l.Exists() || !mustExist {
		for _, element := range args[2:] {
			l.Insert(to.insertIndex(&l), element)
		}
		l.Save()
	}
	r.Int(int64(l.Len()))
}

// LINSERT key <BEFORE | AFTER> pivot element
func lInsert(c *command.Context, args [][]byte, r *command.Reply) {
	after := command.Is(args[2], "AFTER")
	if !after && !command.Is(args[2], "BEFORE") {
		r.Error(command.ErrSyntax)
		return
	}
	l, ok := c.List(args[1], r)
	if !ok || !r.HasRoom(l.Len(), 1) {
		return
	}
	if !l.Exists() {
		r.Int(0)
		return
	}
	at := -1
	search(c, &l, args[3], fullRange(&l, false), func(i int) bool {
		at = i
		return false
	})
	if at < 0 {
		r.Int(-1)
		return
	}
	if after {
		at++
	}
	l.Insert(at, args[4])
	l.Save()
	r.Int(int64(l.Len()))
}

// LSET key index element
func lSet(c *command.Context, args [][]byte, r *command.Reply) {
	l, ok := c.List(args[1], r)
	switch {
	case !ok:
		return
	case !l.Exists():
		r.Error(command.ErrNoSuchKey)
		return
	}
	index, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	i, ok := resolveIndex(&l, index)
	if !ok {
		r.Error("ERR index out of range")
		return
	}
	l.Replace(i, args[3])
	l.Save()
	r.OK()
}
