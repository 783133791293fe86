package hashes

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// HEXPIRE key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]
func expire(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.EX, "hexpire", r)
}

// HPEXPIRE key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]
func pExpire(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.PX, "hpexpire", r)
}

// HEXPIREAT key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]
func expireAt(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.EXAT, "hexpireat", r)
}

// HPEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]
func pExpireAt(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.PXAT, "hpexpireat", r)
}

// Per-field reply codes of the expiration commands.
const (
	noField         = -2
	noTTL           = -1
	conditionNotMet = 0 // NX, XX, GT or LT prevented the change
	expiryUpdated   = 1
	fieldDeleted    = 2 // the time is in the past
)

func setExpiry(c *command.Context, args [][]byte, unit command.ExpireUnit, name string, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	at, ok := fieldExpiry(c, args[2], unit, name, r)
	if !ok {
		return
	}
	allow, rest := parseCondition(args[3:])
	names, ok := fieldNames(rest, "ERR Parameter `numFields` should be greater than 0", r)
	if !ok {
		return
	}
	r.Array(len(names))
	for _, name := range names {
		f, found := h.Get(name)
		switch {
		case !found:
			r.Int(noField)
		case !allow(f.ExpireAt, at):
			r.Int(conditionNotMet)
		default:
			r.Int(expireField(c, &h, f, at))
		}
	}
	h.Save()
}

// expireField sets a field's expiration time, or deletes the field if that time has passed. It returns the reply code.
func expireField(c *command.Context, h *keyspace.Hash, f keyspace.Field, at int64) int64 {
	if at <= c.Now {
		h.Delete(f.Name)
		return fieldDeleted
	}
	f.ExpireAt = at
	h.Put(f)
	return expiryUpdated
}

// maxExpireAt is the latest field expiration time that Redis accepts.
const maxExpireAt = 1<<46 - 1

// fieldExpiry converts an expiration argument to Unix milliseconds. Unlike a key's expiration, it may be 0. On failure
// it writes an error reply.
func fieldExpiry(c *command.Context, arg []byte, unit command.ExpireUnit, name string, r *command.Reply) (int64, bool) {
	at, ok := command.IntArg(arg, r)
	if !ok {
		return 0, false
	}
	if at < 0 {
		r.Error("ERR invalid expire time, must be >= 0")
		return 0, false
	}
	since := int64(0)
	if unit == command.EX || unit == command.PX {
		since = c.Now
	}
	if unit == command.EX || unit == command.EXAT {
		at = min(at, maxExpireAt) * 1000
	}
	if at > maxExpireAt-since {
		r.ExpireTimeError(name)
		return 0, false
	}
	return since + at, true
}

// parseCondition consumes an optional leading NX, XX, GT or LT. The returned function reports whether the expiration
// time next may replace before, which is 0 if the field has no TTL.
func parseCondition(options [][]byte) (allow func(before, next int64) bool, rest [][]byte) {
	switch option := options[0]; {
	case command.Is(option, "NX"):
		allow = func(before, _ int64) bool { return before == 0 }
	case command.Is(option, "XX"):
		allow = func(before, _ int64) bool { return before != 0 }
	case command.Is(option, "GT"):
		allow = func(before, next int64) bool { return before != 0 && next > before }
	case command.Is(option, "LT"):
		allow = func(before, next int64) bool { return before == 0 || next < before }
	default:
		return func(int64, int64) bool { return true }, options
	}
	return allow, options[1:]
}

// fieldNames parses FIELDS numfields field [field ...]. On failure it writes an error reply, which is notPositive for
// an invalid numfields.
func fieldNames(args [][]byte, notPositive string, r *command.Reply) (names [][]byte, ok bool) {
	if !command.Is(args[0], "FIELDS") {
		r.Error("ERR Mandatory argument FIELDS is missing or not at the right position")
		return nil, false
	}
	n, ok := command.IntBetween(args[1], 1, math.MaxInt64, notPositive, r)
	if !ok {
		return nil, false
	}
	if names = args[2:]; int64(len(names)) != n {
		r.Error("ERR The `numfields` parameter must match the number of arguments")
		return nil, false
	}
	return names, true
}

const errNumFields = "ERR Number of fields must be a positive integer"

// HPERSIST key FIELDS numfields field [field ...]
func persist(c *command.Context, args [][]byte, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	names, ok := fieldNames(args[2:], errNumFields, r)
	if !ok {
		return
	}
	r.Array(len(names))
	for _, name := range names {
		f, found := h.Get(name)
		switch {
		case !found:
			r.Int(noField)
		case f.ExpireAt == 0:
			r.Int(noTTL)
		default:
			f.ExpireAt = 0
			h.Put(f)
			r.Int(expiryUpdated)
		}
	}
	h.Save()
}

// HTTL key FIELDS numfields field [field ...]
func ttl(c *command.Context, args [][]byte, r *command.Reply) { timeToLive(c, args, c.Now, 1000, r) }

// HPTTL key FIELDS numfields field [field ...]
func pTTL(c *command.Context, args [][]byte, r *command.Reply) { timeToLive(c, args, c.Now, 1, r) }

// HEXPIRETIME key FIELDS numfields field [field ...]
func expireTime(c *command.Context, args [][]byte, r *command.Reply) {
	timeToLive(c, args, 0, 1000, r)
}

// HPEXPIRETIME key FIELDS numfields field [field ...]
func pExpireTime(c *command.Context, args [][]byte, r *command.Reply) {
	timeToLive(c, args, 0, 1, r)
}

// timeToLive replies, for each field, with the time between since and its expiration, rounded up to a multiple of unit
// milliseconds.
func timeToLive(c *command.Context, args [][]byte, since, unit int64, r *command.Reply) {
	h, ok := c.Hash(args[1], r)
	if !ok {
		return
	}
	names, ok := fieldNames(args[2:], errNumFields, r)
	if !ok {
		return
	}
	r.Array(len(names))
	for _, name := range names {
		f, found := h.Get(name)
		switch {
		case !found:
			r.Int(noField)
		case f.ExpireAt == 0:
			r.Int(noTTL)
		default:
			r.Int((f.ExpireAt - since + unit - 1) / unit)
		}
	}
}
