package lists

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// End is one of the two ends of a list.
type End bool

// The ends of a list.
const (
	Left  End = false // the head
	Right End = true
)

// EndArg parses LEFT or RIGHT. On failure it writes an error reply.
func EndArg(arg []byte, r *command.Reply) (e End, ok bool) {
	switch {
	case command.Is(arg, "LEFT"):
		return Left, true
	case command.Is(arg, "RIGHT"):
		return Right, true
	}
	r.Error(command.ErrSyntax)
	return Left, false
}

// insertIndex returns the index of an element pushed at end e.
func (e End) insertIndex(l *keyspace.List) int {
	if e == Right {
		return l.Len()
	}
	return 0
}

// first returns the lowest index among the n elements at end e.
func (e End) first(l *keyspace.List, n int) int {
	if e == Right {
		return l.Len() - n
	}
	return 0
}

// PopMany removes up to count elements from the first non-empty list, and replies with its key and the elements. It returns
// false and adds no reply if all lists are empty. An earlier key of another type causes an error reply.
func PopMany(c *command.Context, keys [][]byte, from End, count int, r *command.Reply) (replied bool) {
	return popFirst(c, keys, r, func(l *keyspace.List) { popMany(l, from, count, r) })
}

func popFirst(c *command.Context, keys [][]byte, r *command.Reply, pop func(l *keyspace.List)) (replied bool) {
	for _, key := range keys {
		l, ok := c.List(key, r)
		if !ok {
			return true
		}
		if l.Exists() {
			r.Array(2)
			r.Key(key)
			pop(&l)
			return true
		}
	}
	return false
}

// popOne removes one element from a non-empty list and replies with it.
func popOne(l *keyspace.List, from End, r *command.Reply) {
	i := from.first(l, 1)
	r.Bulk(l.At(i))
	l.Remove(i, 1)
	l.Save()
}

// popMany removes up to count elements and replies with them in the order popped.
func popMany(l *keyspace.List, from End, count int, r *command.Reply) {
	begin := len(r.Buf)
	n := min(count, l.Len())
	r.Array(n)
	if n == 0 {
		return
	}
	left, fits := n, true
	add := func(element []byte) bool {
		r.Bulk(element)
		left--
		fits = r.Fits(begin, "pop fewer elements at once")
		return fits && left > 0
	}
	if from == Left {
		l.Each(0, add)
	} else {
		l.EachBack(l.Len()-1, add)
	}
	if fits {
		l.Remove(from.first(l, n), n)
		l.Save()
	}
}

// LPOP key [count]
func lPop(c *command.Context, args [][]byte, r *command.Reply) { pop(c, args, Left, "lpop", r) }

// RPOP key [count]
func rPop(c *command.Context, args [][]byte, r *command.Reply) { pop(c, args, Right, "rpop", r) }

func pop(c *command.Context, args [][]byte, from End, name string, r *command.Reply) {
	many, count := len(args) == 3, int64(0)
	switch {
	case len(args) > 3:
		r.Error(command.ArityError(name))
		return
	case many:
		var ok bool
		if count, ok = command.IntBetween(args[2], 0, math.MaxInt64, command.ErrNotPositive, r); !ok {
			return
		}
	}
	l, ok := c.List(args[1], r)
	switch {
	case !ok:
	case many && l.Exists():
		popMany(&l, from, int(count), r)
	case many:
		r.NullArray()
	case l.Exists():
		popOne(&l, from, r)
	default:
		r.Null()
	}
}

// LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]
func lMPop(c *command.Context, args [][]byte, r *command.Reply) {
	keys, from, count, ok := PopManyArgs(args[1:], r)
	if ok && !PopMany(c, keys, from, count, r) {
		r.NullArray()
	}
}

// PopManyArgs parses numkeys key [key ...] <LEFT | RIGHT> [COUNT count]. On failure it writes an error reply.
func PopManyArgs(args [][]byte, r *command.Reply) (keys [][]byte, from End, count int, ok bool) {
	n, ok := command.IntBetween(args[0], 1, math.MaxInt64, "ERR numkeys should be greater than 0", r)
	if !ok {
		return nil, Left, 0, false
	}
	if n >= int64(len(args)-1) {
		r.Error(command.ErrSyntax)
		return nil, Left, 0, false
	}
	keys, args = args[1:1+n], args[1+n:]
	if from, ok = EndArg(args[0], r); !ok {
		return nil, Left, 0, false
	}
	count = 1
	if args = args[1:]; len(args) >= 2 && command.Is(args[0], "COUNT") {
		wanted, ok := command.IntBetween(args[1], 1, math.MaxInt64, "ERR count should be greater than 0", r)
		if !ok {
			return nil, Left, 0, false
		}
		count, args = int(wanted), args[2:]
	}
	if len(args) > 0 {
		r.Error(command.ErrSyntax)
		return nil, Left, 0, false
	}
	return keys, from, count, true
}
