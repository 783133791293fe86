package sortedsets

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// addOptions are the options of ZADD.
type addOptions struct {
	onlyNew, onlyExisting   bool // NX, XX
	onlyHigher, onlyLower   bool // GT, LT
	countChanged, increment bool // CH, INCR
}

// parse consumes leading options and returns the remaining arguments.
func (o *addOptions) parse(args [][]byte) (pairs [][]byte) {
	for i, arg := range args {
		switch {
		case command.Is(arg, "NX"):
			o.onlyNew = true
		case command.Is(arg, "XX"):
			o.onlyExisting = true
		case command.Is(arg, "GT"):
			o.onlyHigher = true
		case command.Is(arg, "LT"):
			o.onlyLower = true
		case command.Is(arg, "CH"):
			o.countChanged = true
		case command.Is(arg, "INCR"):
			o.increment = true
		default:
			return args[i:]
		}
	}
	return nil
}

// validate returns an error reply if the options conflict with each other or with the number of remaining arguments,
// and "" otherwise.
func (o *addOptions) validate(pairs int) string {
	switch {
	case pairs == 0 || pairs%2 != 0:
		return command.ErrSyntax
	case o.onlyNew && o.onlyExisting:
		return "ERR XX and NX options at the same time are not compatible"
	case o.onlyNew && (o.onlyHigher || o.onlyLower), o.onlyHigher && o.onlyLower:
		return "ERR GT, LT, and/or NX options at the same time are not compatible"
	case o.increment && pairs > 2:
		return "ERR INCR option supports a single increment-element pair"
	}
	return ""
}

// next returns a member's new score, given its old score if it exists, and reports whether the options allow the
// update.
func (o *addOptions) next(old float64, exists bool, given float64) (score float64, allowed bool) {
	switch {
	case !exists:
		return given, !o.onlyExisting
	case o.onlyNew:
		return old, false
	case o.increment:
		given += old
	}
	return given, (!o.onlyHigher || given > old) && (!o.onlyLower || given < old)
}

// ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]
func zAdd(c *command.Context, args [][]byte, r *command.Reply) { add(c, args, addOptions{}, r) }

// ZINCRBY key increment member
func incrBy(c *command.Context, args [][]byte, r *command.Reply) {
	add(c, args, addOptions{increment: true}, r)
}

func add(c *command.Context, args [][]byte, o addOptions, r *command.Reply) {
	pairs := o.parse(args[2:])
	if errMsg := o.validate(len(pairs)); errMsg != "" {
		r.Error(errMsg)
		return
	}
	var buf [16]float64
	scores := buf[:0]
	for i := 0; i < len(pairs); i += 2 {
		score, ok := scoreArg(pairs[i], command.ErrNotFloat, r)
		if !ok {
			return
		}
		scores = append(scores, score)
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok || !r.HasRoom(set.Len(), len(scores)) {
		return
	}
	before, changed, allowed, score := set.Len(), 0, false, 0.0
	for i, given := range scores {
		isChanged := set.Update(pairs[2*i+1], func(old float64, exists bool) (float64, bool) {
			score, allowed = o.next(old, exists, given)
			return score, allowed && !math.IsNaN(score)
		})
		if isChanged {
			changed++
		}
	}
	set.Save()
	switch {
	case o.increment && math.IsNaN(score):
		r.Error("ERR resulting score is not a number (NaN)")
	case o.increment && !allowed:
		r.Null()
	case o.increment:
		r.Double(score)
	case o.countChanged:
		r.Int(int64(changed))
	default:
		r.Int(int64(set.Len() - before))
	}
}

// ZREM key member [member ...]
func remove(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.SortedSet(args[1], r)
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
