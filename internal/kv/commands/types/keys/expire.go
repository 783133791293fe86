package keys

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// EXPIRE key seconds [NX | XX | GT | LT]
func expire(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.EX, "expire", r)
}

// PEXPIRE key milliseconds [NX | XX | GT | LT]
func pExpire(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.PX, "pexpire", r)
}

// EXPIREAT key unix-time-seconds [NX | XX | GT | LT]
func expireAt(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.EXAT, "expireat", r)
}

// PEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT]
func pExpireAt(c *command.Context, args [][]byte, r *command.Reply) {
	setExpiry(c, args, command.PXAT, "pexpireat", r)
}

// expireConditions are the options of the EXPIRE family of commands.
type expireConditions struct{ nx, xx, gt, lt bool }

func parseExpireConditions(options [][]byte, r *command.Reply) (o expireConditions, ok bool) {
	for _, opt := range options {
		switch {
		case command.Is(opt, "NX"):
			o.nx = true
		case command.Is(opt, "XX"):
			o.xx = true
		case command.Is(opt, "GT"):
			o.gt = true
		case command.Is(opt, "LT"):
			o.lt = true
		default:
			r.Error("ERR Unsupported option " + string(command.CString(opt)))
			return o, false
		}
	}
	if o.nx && (o.xx || o.gt || o.lt) {
		r.Error("ERR NX and XX, GT or LT options at the same time are not compatible")
		return o, false
	}
	if o.gt && o.lt {
		r.Error("ERR GT and LT options at the same time are not compatible")
		return o, false
	}
	return o, true
}

// allow reports whether the expiration time next may replace current, which is 0 if the key has no TTL.
func (c expireConditions) allow(current, next int64) bool {
	switch {
	case c.nx && current != 0,
		c.xx && current == 0,
		c.gt && (current == 0 || next <= current),
		c.lt && current != 0 && next >= current:
		return false
	}
	return true
}

func setExpiry(c *command.Context, args [][]byte, unit command.ExpireUnit, fullName string, r *command.Reply) {
	o, ok := parseExpireConditions(args[3:], r)
	if !ok {
		return
	}
	at, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if unit == command.EX || unit == command.EXAT {
		if at > math.MaxInt64/1000 || at < math.MinInt64/1000 {
			r.ExpireTimeError(fullName)
			return
		}
		at *= 1000
	}
	if unit == command.EX || unit == command.PX {
		if at > math.MaxInt64-c.Now {
			r.ExpireTimeError(fullName)
			return
		}
		at += c.Now
	}
	it := c.Head(args[1])
	if !it.Exists() || !o.allow(it.ExpireAt, at) {
		r.Int(0)
		return
	}
	if at <= c.Now {
		c.Store.Delete(args[1])
	} else {
		c.Store.SetExpiry(args[1], at)
	}
	r.Int(1)
}

// PERSIST key
func persist(c *command.Context, args [][]byte, r *command.Reply) {
	it := c.Head(args[1])
	if !it.Exists() || it.ExpireAt == 0 {
		r.Int(0)
		return
	}
	c.Store.SetExpiry(args[1], 0)
	r.Int(1)
}

// TTL key
func ttl(c *command.Context, args [][]byte, r *command.Reply) { timeToLive(c, args[1], c.Now, 1000, r) }

// PTTL key
func pTTL(c *command.Context, args [][]byte, r *command.Reply) { timeToLive(c, args[1], c.Now, 1, r) }

// EXPIRETIME key
func expireTimeOf(c *command.Context, args [][]byte, r *command.Reply) {
	timeToLive(c, args[1], 0, 1000, r)
}

// PEXPIRETIME key
func pExpireTimeOf(c *command.Context, args [][]byte, r *command.Reply) {
	timeToLive(c, args[1], 0, 1, r)
}

// timeToLive replies with the time between since and the key's expiration, rounded to the nearest multiple of unit
// milliseconds. The reply is -1 if the key has no TTL and -2 if it does not exist.
func timeToLive(c *command.Context, key []byte, since, unit int64, r *command.Reply) {
	it := c.Head(key)
	switch {
	case !it.Exists():
		r.Int(-2)
	case it.ExpireAt == 0:
		r.Int(-1)
	case unit == 1:
		r.Int(it.ExpireAt - since)
	default:
		// Adding half a unit first would overflow at the end of the range.
		left := it.ExpireAt - since
		r.Int(left/unit + (left%unit+unit/2)/unit)
	}
}

// expiredFieldBatch is the maximum number of expired hash fields deleted per call. Later calls delete the rest.
const expiredFieldBatch = 1000

// trimRequests implements RINGKV.TRIMREQUESTS reply-bytes.
func trimRequests(c *command.Context, args [][]byte, r *command.Reply) {
	if replyBytes, ok := command.IntArg(args[1], r); ok {
		c.Store.TrimRequests(c.Now, replyBytes)
		r.OK()
	}
}

// deleteExpired implements RINGKV.EXPIRE key [key ...], which deletes expired keys and expired hash fields.
func deleteExpired(c *command.Context, args [][]byte, r *command.Reply) {
	n := int64(0)
	for _, key := range args[1:] {
		switch it, found := c.Store.Head(key); {
		case found && (it.Expired(c.Now) || keyspace.IsExpiredHash(c.Store, it, c.Now)):
			c.Store.Expire(key)
			n++
		case it.Kind == store.Hash && !it.IsCold(): // a cold hash has no expiring fields
			h := keyspace.OpenHash(c.Store, key, it, c.Now)
			h.DropExpired(expiredFieldBatch)
			h.Save()
		}
	}
	r.Int(n)
}
