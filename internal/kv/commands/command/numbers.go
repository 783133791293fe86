package command

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// ParseInt parses a 64-bit integer as Redis does, rejecting a plus sign, whitespace, leading zeros and negative zero.
func ParseInt(b []byte) (int64, bool) {
	if len(b) == 0 || len(b) > 20 {
		return 0, false
	}
	if len(b) == 1 && b[0] == '0' {
		return 0, true
	}
	negative := b[0] == '-'
	if negative {
		b = b[1:]
	}
	if len(b) == 0 || b[0] < '1' || b[0] > '9' {
		return 0, false
	}
	n := uint64(0)
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		d := uint64(c - '0')
		if n > (math.MaxUint64-d)/10 {
			return 0, false
		}
		n = n*10 + d
	}
	switch {
	case negative && n <= 1<<63:
		return -int64(n), true
	case !negative && n <= math.MaxInt64:
		return int64(n), true
	}
	return 0, false
}

// IntArg parses an integer argument, or writes an error reply and returns false.
func IntArg(b []byte, r *Reply) (int64, bool) {
	n, ok := ParseInt(b)
	if !ok {
		r.Error(ErrNotInteger)
	}
	return n, ok
}

// SlotArg parses a slot number. On failure it writes the same error as Redis and returns false.
func SlotArg(arg []byte, r *Reply) (uint16, bool) {
	slot, err := strconv.ParseInt(string(arg), 10, 64)
	if err != nil {
		r.Error(ErrNotInteger)
		return 0, false
	}
	if slot < 0 || slot >= ring.Slots {
		r.Error("ERR Invalid slot")
		return 0, false
	}
	return uint16(slot), true
}
