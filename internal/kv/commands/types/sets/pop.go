package sets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// SPOP key [count]
func pop(c *command.Context, args [][]byte, r *command.Reply) {
	switch len(args) {
	case 2:
		popOne(c, args[1], r)
	case 3:
		count, ok := command.IntBetween(args[2], 0, math.MaxInt64, command.ErrNotPositive, r)
		if ok {
			popMany(c, args[1], count, r)
		}
	default:
		r.Error(command.ErrSyntax)
	}
}

func popOne(c *command.Context, key []byte, r *command.Reply) {
	set, ok := c.Set(key, r)
	switch {
	case !ok:
	case !set.Exists():
		r.Null()
	default:
		i := command.UniformInt(c.Random(), set.Len())
		r.Bulk(set.At(i))
		set.RemoveAt(i)
		set.Save()
	}
}

func popMany(c *command.Context, key []byte, count int64, r *command.Reply) {
	set, ok := c.Set(key, r)
	if !ok {
		return
	}
	from := len(r.Buf)
	if count >= int64(set.Len()) {
		r.Set(set.Len())
		if addAll(&set, from, r) && set.Exists() {
			c.Store.Delete(key)
		}
		return
	}
	chosen := command.SampleIndexes(int(count), set.Len(), c.Random)
	r.Set(len(chosen))
	if !addChosen(&set, chosen, from, r) {
		return
	}
	for removed, i := range chosen {
		set.RemoveAt(i - removed)
	}
	set.Save()
}
