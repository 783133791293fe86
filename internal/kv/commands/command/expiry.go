package command

import "math"

// ExpireUnit specifies how to interpret an expiry argument.
type ExpireUnit uint8

// The units, named after the Redis options.
const (
	NoUnit ExpireUnit = iota
	EX                // seconds from now
	PX                // milliseconds from now
	EXAT              // seconds since the Unix epoch
	PXAT              // milliseconds since the Unix epoch
)

// ExpireUnitOf returns the unit that an option names, or NoUnit.
func ExpireUnitOf(opt []byte) ExpireUnit {
	switch {
	case Is(opt, "EX"):
		return EX
	case Is(opt, "PX"):
		return PX
	case Is(opt, "EXAT"):
		return EXAT
	case Is(opt, "PXAT"):
		return PXAT
	}
	return NoUnit
}

// ExpireMillis converts an expiry argument to milliseconds since the Unix epoch, or writes an error reply and returns
// false.
func (c *Context) ExpireMillis(arg []byte, unit ExpireUnit, fullName string, r *Reply) (int64, bool) {
	at, ok := IntArg(arg, r)
	if !ok {
		return 0, false
	}
	seconds := unit == EX || unit == EXAT
	if at <= 0 || seconds && at > math.MaxInt64/1000 {
		r.ExpireTimeError(fullName)
		return 0, false
	}
	if seconds {
		at *= 1000
	}
	if unit == EX || unit == PX {
		if at > math.MaxInt64-c.Now {
			r.ExpireTimeError(fullName)
			return 0, false
		}
		at += c.Now
	}
	return at, true
}

// ExpireTimeError writes the error for an invalid expiry time.
func (r *Reply) ExpireTimeError(fullName string) {
	r.Error("ERR invalid expire time in '" + fullName + "' command")
}
