package sortedsets

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// ParseScore parses a score as Redis does. It accepts decimal, hexadecimal and infinite values, and rejects values that
// overflow or underflow a float64.
func ParseScore(b []byte) (float64, bool) {
	f, fits, ok := command.ParseFloat(b)
	return f, ok && fits
}

// scoreArg parses a score argument. On failure it replies with errMsg.
func scoreArg(b []byte, errMsg string, r *command.Reply) (float64, bool) {
	f, ok := ParseScore(b)
	if !ok {
		r.Error(errMsg)
	}
	return f, ok
}

// appendAllDigits formats a score with 17 significant digits, even if fewer would round-trip, as ZSCAN does in Redis
// for the skiplist encoding.
func appendAllDigits(dst []byte, score float64) []byte {
	if math.IsInf(score, 0) {
		return command.AppendDouble(dst, score)
	}
	return strconv.AppendFloat(dst, score, 'g', 17, 64)
}
