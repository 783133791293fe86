package sets

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// SADD key member [member ...]
func add(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.Set(args[1], r)
	if !ok || !r.HasRoom(set.LenUpperBound(), len(args)-2) {
		return
	}
	added := 0
	for _, member := range args[2:] {
		if set.Add(member) {
			added++
		}
	}
	set.Save()
	r.Int(int64(added))
}

// SREM key member [member ...]
func remove(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.Set(args[1], r)
	if !ok {
		return
	}
	removed := 0
	for _, member := range args[2:] {
		if set.Remove(member) {
			removed++
		}
	}
	set.Save()
	r.Int(int64(removed))
}

// SMOVE source destination member
func move(c *command.Context, args [][]byte, r *command.Reply) {
	from, ok := c.Set(args[1], r)
	if !ok {
		return
	}
	if !from.Exists() { // the destination's type is not checked
		r.Int(0)
		return
	}
	to, ok := c.Set(args[2], r)
	if !ok {
		return
	}
	if string(args[1]) == string(args[2]) {
		r.Int(has(&from, args[3]))
		return
	}
	if !r.HasRoom(to.LenUpperBound(), 1) {
		return
	}
	if !from.Remove(args[3]) {
		r.Int(0)
		return
	}
	to.Add(args[3])
	from.Save() // only now, because saving may move the destination's data
	to.Save()
	r.Int(1)
}

// SISMEMBER key member
func isMember(c *command.Context, args [][]byte, r *command.Reply) {
	if set, ok := c.Set(args[1], r); ok {
		r.Int(has(&set, args[2]))
	}
}

// SMISMEMBER key member [member ...]
func areMembers(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.Set(args[1], r)
	if !ok {
		return
	}
	r.Array(len(args) - 2)
	for _, member := range args[2:] {
		r.Int(has(&set, member))
	}
}

// SCARD key
func count(c *command.Context, args [][]byte, r *command.Reply) {
	if set, ok := c.Set(args[1], r); ok {
		r.Int(int64(set.Len()))
	}
}

// SMEMBERS key
func members(c *command.Context, args [][]byte, r *command.Reply) {
	if set, ok := c.Set(args[1], r); ok && !c.ShouldOffload(set.Len()) {
		from := len(r.Buf)
		r.Set(set.Len())
		addAll(&set, from, r)
	}
}

// SSCAN key cursor [MATCH pattern] [COUNT count]
func scan(c *command.Context, args [][]byte, r *command.Reply) {
	opts, ok := command.ScanCursor(args[2], r)
	if !ok {
		return
	}
	set, ok := c.Set(args[1], r)
	if !ok || set.Exists() && !opts.Options(args[3:], r) {
		return
	}
	opts.TakeAllIfCompact(c, set.EncodingBySettings())
	if c.ShouldOffload(min(opts.Count, set.LenUpperBound())) {
		return
	}
	found := c.NewScanResult(&opts)
	next := set.Scan(opts.Cursor, opts.Count, func(member []byte) bool {
		if found.Matches(member) {
			found.Add(member)
		}
		return !found.IsFull()
	})
	c.ReplyScan(next, &found, r)
}
