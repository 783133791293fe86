package command

import "fmt"

// ErrNotPositive is the error reply for a number that must not be negative.
const ErrNotPositive = "ERR value is out of range, must be positive"

// IntBetween parses an integer in [low, high]. On failure it writes errMsg, or the standard error if errMsg is empty,
// and returns false.
func IntBetween(arg []byte, low, high int64, errMsg string, r *Reply) (int64, bool) {
	n, ok := ParseInt(arg)
	switch {
	case ok && n >= low && n <= high:
		return n, true
	case errMsg != "":
		r.Error(errMsg)
	case !ok:
		r.Error(ErrNotInteger)
	default:
		r.Error(fmt.Sprintf("ERR value is out of range, value must between %d and %d", low, high))
	}
	return 0, false
}
