package sorting

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// options are the options of SORT and SORT_RO.
type options struct {
	by     *pattern // nil sorts by the elements themselves
	noSort bool     // BY pattern without a *
	desc   bool
	alpha  bool
	offset int64
	count  int64 // negative means all
	gets   []pattern
	store  []byte // destination key; nil to reply with the result
}

// parse parses the options of a call. On failure it writes an error reply.
func parse(args [][]byte, mayStore bool, r *command.Reply) (o options, ok bool) {
	dbPrefix := ring.Prefix(args[1])
	o.count = -1
	for args = args[2:]; len(args) > 0; args = args[1:] {
		left := len(args) - 1
		switch {
		case command.Is(args[0], "ASC"):
			o.desc = false
		case command.Is(args[0], "DESC"):
			o.desc = true
		case command.Is(args[0], "ALPHA"):
			o.alpha = true
		case command.Is(args[0], "LIMIT") && left >= 2:
			if o.offset, ok = command.IntArg(args[1], r); !ok {
				return o, false
			}
			if o.count, ok = command.IntArg(args[2], r); !ok {
				return o, false
			}
			args = args[2:]
		case command.Is(args[0], "STORE") && mayStore && left >= 1:
			o.store, args = args[1], args[1:]
		case command.Is(args[0], "BY") && left >= 1:
			p := parsePattern(args[1], dbPrefix)
			if o.noSort, o.by = p.star < 0, &p; o.noSort {
				o.by = nil
			}
			args = args[1:]
		case command.Is(args[0], "GET") && left >= 1:
			o.gets, args = append(o.gets, parsePattern(args[1], dbPrefix)), args[1:]
		default:
			r.Error(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// checkSameSlot reports whether the patterns can only name keys in the same slot as key. If not, it writes an error
// reply.
func (o *options) checkSameSlot(key []byte, r *command.Reply) bool {
	option := ""
	if slices.ContainsFunc(o.gets, func(p pattern) bool { return p.star >= 0 && !p.isInSlotOf(key) }) {
		option = "GET"
	}
	if o.by != nil && !o.by.isInSlotOf(key) {
		option = "BY"
	}
	if option != "" {
		r.Error("ERR " + option + " option of SORT denied: " + command.ErrNonLocalKeysFragment + ". " +
			"Begin the pattern with the hash tag of the key that is sorted, such as {tag}")
	}
	return option == ""
}

// readsUndeclaredKeys reports whether a call reads other keys through BY or GET patterns.
func readsUndeclaredKeys(args [][]byte) bool {
	o, ok := parse(args, true, new(command.Reply))
	if !ok {
		return false
	}
	for _, p := range o.gets {
		if p.star >= 0 {
			return true
		}
	}
	return o.by != nil
}

// leavesSlot reports whether a call may read keys outside the slot of the sorted key.
func leavesSlot(_ *command.Spec, args [][]byte) bool {
	o, ok := parse(args, true, new(command.Reply))
	return ok && !o.checkSameSlot(args[1], new(command.Reply))
}

// limitRange returns the half-open range of n elements that LIMIT selects.
func (o *options) limitRange(n int) (from, to int) {
	from = int(min(max(o.offset, 0), int64(n)))
	if o.count < 0 {
		return from, n
	}
	return from, from + int(min(o.count, int64(n-from)))
}
