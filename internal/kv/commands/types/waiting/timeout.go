package waiting

import (
	"math"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// parseTimeout parses a timeout in fractional seconds, where 0 means no timeout. On failure it writes an error reply.
func parseTimeout(arg []byte, r *command.Reply) (time.Duration, bool) {
	number, ok := command.ParseLongDouble(arg)
	if !ok {
		r.Error("ERR timeout is not a float or out of range")
		return 0, false
	}
	seconds, _ := strconv.ParseFloat(string(number.Text()), 64)
	if _, finite := number.Plus(command.LongDouble{}); !finite {
		seconds = math.Inf(1)
		if arg[0] == '-' {
			seconds = -seconds
		}
	}
	ms := math.Ceil(seconds * 1000)
	if ms == 0 && number.Sign() > 0 { // a tiny positive value means the shortest timeout, not none
		ms = 1
	}
	switch {
	case ms < 0:
		r.Error("ERR timeout is negative")
		return 0, false
	case ms >= math.MaxInt64:
		r.Error("ERR timeout is out of range")
		return 0, false
	case ms == 0 || ms > math.MaxInt64/1e6: // centuries are treated as no timeout
		return math.MaxInt64, true
	}
	return time.Duration(ms) * time.Millisecond, true
}

// lastTimeout and firstTimeout return the timeout of a call with valid arguments.

func lastTimeout(args [][]byte) time.Duration { return timeoutOf(args[len(args)-1]) }

func firstTimeout(args [][]byte) time.Duration { return timeoutOf(args[1]) }

func timeoutOf(arg []byte) time.Duration {
	d, _ := parseTimeout(arg, new(command.Reply))
	return d
}
