package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// releaseOptions are the arguments of XNACK after the group.
type releaseOptions struct {
	silent, fatal bool
	ids           [][]byte
	count         int64 // RETRYCOUNT, or -1
	force         bool
}

// XNACK key group <SILENT | FAIL | FATAL> IDS numids id [id ...] [RETRYCOUNT count] [FORCE]
func xNack(c *command.Context, args [][]byte, r *command.Reply) {
	s, g, ok := openGroup(c, args[1], args[2], "", r)
	if !ok {
		return
	}
	o := releaseOptions{silent: command.Is(args[3], "SILENT"), fatal: command.Is(args[3], "FATAL"), count: -1}
	if !o.silent && !o.fatal && !command.Is(args[3], "FAIL") {
		r.Error("ERR mode must be SILENT, FAIL, or FATAL")
		return
	}
	if !o.parse(args[4:], r) {
		return
	}
	ids, ok := idArgs(o.ids, r)
	if !ok {
		return
	}
	released := int64(0)
	for _, id := range ids {
		p, isPending := s.Pending(&g, id)
		if _, exists := s.Get(id); isPending || exists && o.force {
			s.IndexByTime(args[2], &g)
			s.Release(&g, id, o.countAfter(&p))
			released++
		}
	}
	s.Save()
	r.Int(released)
}

// parse parses the options after the mode. On failure it writes an error reply.
func (o *releaseOptions) parse(options [][]byte, r *command.Reply) (ok bool) {
	for ; len(options) > 0; options = options[1:] {
		switch more := len(options) > 1; {
		case command.Is(options[0], "FORCE"):
			o.force = true
		case more && command.Is(options[0], "RETRYCOUNT"):
			if o.count, ok = command.IntArg(options[1], r); !ok {
				return false
			}
			if options = options[1:]; o.count < 0 {
				r.Error("ERR Invalid RETRYCOUNT value, must be >= 0")
				return false
			}
		case more && command.Is(options[0], "IDS"):
			n, ok := command.IntBetween(options[1], 1, math.MaxInt64, "ERR numids must be a positive integer", r)
			if !ok {
				return false
			}
			if n > int64(len(options)-2) {
				r.Error("ERR number of IDs doesn't match numids")
				return false
			}
			o.ids, options = options[2:2+n], options[1+n:]
		default:
			r.Error("ERR Unrecognized XNACK option '" + string(command.CString(options[0])) + "'")
			return false
		}
	}
	if o.ids == nil {
		r.Error("ERR syntax error, expected IDS keyword")
	}
	return o.ids != nil
}

// countAfter returns the delivery count of an entry after its release.
func (o *releaseOptions) countAfter(p *keyspace.Pending) uint64 {
	switch {
	case o.count >= 0:
		return uint64(o.count)
	case o.fatal:
		return math.MaxInt64
	case o.silent && p.Count > 0:
		return p.Count - 1
	}
	return p.Count
}
