package hashes

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// HGETDEL key FIELDS numfields field [field ...]
func getDel(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	names, ok := fieldNames(args[2:], errNumFields, r)
	if !ok || !canReply(&h, names, r) {
		return
	}
	r.Array(len(names))
	for _, name := range names {
		if _, found := addValue(&h, name, r); found {
			h.Delete(name)
		}
	}
	h.Save()
}

// canReply reports whether the values of the fields fit in a reply, and writes an error reply if not. It must be called
// before any field is changed.
func canReply(h *keyspace.Hash, names [][]byte, r *command.Reply) bool {
	from := len(r.Buf)
	if !addValues(h, names, r) {
		return false
	}
	r.Buf = r.Buf[:from]
	return true
}

// valuesCost is the Spec.Cost of a write that returns the values of fields, each as often as it is named. An option counts as a field.
func valuesCost(st *store.Store, args [][]byte) command.Cost {
	c := &command.Context{Store: st}
	h, ok := c.Hash(args[1], new(command.Reply))
	bytes := int64(0)
	for i := 4; ok && i < len(args); i++ {
		f, _ := h.Get(args[i])
		bytes += int64(len(f.Value))
	}
	return command.CostOfReplyBytes(min(bytes, command.MaxReplyBytes))
}

// HGETEX key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]
// FIELDS numfields field [field ...]
func getEx(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	o := exOptions{name: "hgetex", ttlKeyword: "PERSIST", argsPerField: 1}
	if !o.parse(c, args, r) || !canReply(&h, o.fields, r) {
		return
	}
	r.Array(len(o.fields))
	for _, name := range o.fields {
		f, found := addValue(&h, name, r)
		switch {
		case !found:
		case o.expires:
			expireField(c, &h, f, o.expireAt)
		case o.hasTTLKeyword && f.ExpireAt != 0:
			f.ExpireAt = 0
			h.Put(f)
		}
	}
	h.Save()
}

// HSETEX key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds |
// KEEPTTL] FIELDS numfields field value [field value ...]
func setEx(c *command.Context, args [][]byte, r *command.Reply) {
	o := exOptions{name: "hsetex", ttlKeyword: "KEEPTTL", argsPerField: 2}
	if !o.parse(c, args, r) {
		return
	}
	h, ok := c.Hash(args[1], r)
	if !ok || !r.HasRoom(h.LenUpperBound(), len(o.fields)/2) {
		return
	}
	if !o.allow(&h) {
		r.Int(0)
		return
	}
	for i := 0; i < len(o.fields); i += 2 {
		f := keyspace.Field{Name: o.fields[i], Value: o.fields[i+1]}
		if o.hasTTLKeyword {
			before, _ := h.Get(f.Name)
			f.ExpireAt = before.ExpireAt
		}
		h.Put(f)
		if o.expires {
			expireField(c, &h, f, o.expireAt)
		}
	}
	h.Save()
	r.Int(1)
}

// exOptions holds the options of HGETEX or HSETEX, which may appear in any order.
type exOptions struct {
	name         string // command name
	ttlKeyword   string // PERSIST or KEEPTTL, the alternative to an expiration time
	argsPerField int    // 1 for HGETEX, 2 for HSETEX

	expires       bool
	expireAt      int64
	hasTTLKeyword bool
	// ifNone (FNX) requires that none of the fields exists, and ifAll (FXX) that all do.
	ifNone, ifAll bool
	// nx requires that the key does not exist, and xx that it does.
	nx, xx bool
	fields [][]byte
}

// parse parses the options. On failure it writes an error reply.
func (o *exOptions) parse(c *command.Context, args [][]byte, r *command.Reply) bool {
	for rest := args[2:]; len(rest) > 0; {
		used := 0
		switch unit, isSet := command.ExpireUnitOf(rest[0]), o.argsPerField == 2; {
		case command.Is(rest[0], "FIELDS"):
			used = o.parseFields(rest, r)
		case unit != command.NoUnit:
			used = o.parseExpiry(c, unit, rest, r)
		case command.Is(rest[0], o.ttlKeyword):
			if used = 1; o.expires || o.hasTTLKeyword {
				used = o.conflictError(r)
			}
			o.hasTTLKeyword = true
		case isSet && (command.Is(rest[0], "FNX") || command.Is(rest[0], "FXX")):
			if used = 1; o.ifNone || o.ifAll {
				r.Error("ERR Only one of FXX or FNX arguments can be specified")
				return false
			}
			o.ifNone = command.Is(rest[0], "FNX")
			o.ifAll = !o.ifNone
		case isSet && isKeyCondition(rest[0]) && c.Allows(formats.Redis8):
			used, o.nx, o.xx = 1, o.nx || command.Is(rest[0], "NX"), o.xx || command.Is(rest[0], "XX")
			if o.nx && o.xx {
				r.Error(command.ErrSyntax)
				return false
			}
		default:
			r.Error("ERR unknown argument: " + string(command.CString(rest[0])))
		}
		if used == 0 {
			return false
		}
		rest = rest[used:]
	}
	if o.fields == nil {
		r.Error("ERR missing FIELDS argument")
		return false
	}
	return true
}

// parseFields parses the FIELDS clause and returns the number of arguments consumed. Like parseExpiry, it writes an
// error reply and returns 0 on failure.
func (o *exOptions) parseFields(args [][]byte, r *command.Reply) int {
	if o.fields != nil {
		r.Error("ERR FIELDS keyword specified multiple times")
		return 0
	}
	if len(args) < 2 {
		r.Error(command.ArityError(o.name))
		return 0
	}
	n, ok := command.IntBetween(args[1], 1, math.MaxInt32, "ERR invalid number of fields", r)
	if !ok {
		return 0
	}
	used := 2 + int(n)*o.argsPerField
	if used > len(args) {
		r.Error("ERR wrong number of arguments")
		return 0
	}
	o.fields = args[2:used]
	return used
}

func (o *exOptions) parseExpiry(c *command.Context, unit command.ExpireUnit, args [][]byte, r *command.Reply) int {
	if o.expires || o.hasTTLKeyword {
		return o.conflictError(r)
	}
	if len(args) < 2 {
		r.Error("ERR missing expire time")
		return 0
	}
	if o.expireAt, o.expires = fieldExpiry(c, args[1], unit, o.name, r); !o.expires {
		return 0
	}
	return 2
}

// conflictError writes the error reply for conflicting expiration options and returns 0.
func (o *exOptions) conflictError(r *command.Reply) int {
	r.Error("ERR Only one of EX, PX, EXAT, PXAT or " + o.ttlKeyword + " arguments can be specified")
	return 0
}

// allow reports whether the conditions on the key and its fields hold.
func (o *exOptions) allow(h *keyspace.Hash) bool {
	if o.nx && h.Exists() || o.xx && !h.Exists() {
		return false
	}
	for i := 0; i < len(o.fields) && (o.ifNone || o.ifAll); i += 2 {
		if _, found := h.Get(o.fields[i]); found != o.ifAll {
			return false
		}
	}
	return true
}

func isKeyCondition(option []byte) bool { return command.Is(option, "NX") || command.Is(option, "XX") }

// setExFormat returns the batch format that the options of HSETEX require.
func setExFormat(args [][]byte) int {
	for i := 2; i < len(args); i++ {
		if isKeyCondition(args[i]) {
			return formats.Redis8
		}
		if command.Is(args[i], "FIELDS") && i+1 < len(args) {
			n, _ := command.ParseInt(args[i+1])
			i += 1 + 2*int(min(max(n, 0), int64(len(args))))
		}
	}
	return 0
}
