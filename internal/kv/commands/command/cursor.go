package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// CursorBits is the bit offset of the partition number in a cluster-wide scan cursor. The lower bits hold the cursor of
// the partition's store. Together they fit in 53 bits, which every client can represent exactly.
const CursorBits = 32

// Cursor parses a cluster-wide cursor and returns the store cursor at which the scan resumes. On failure it writes an
// error reply and returns false.
func (c *Context) Cursor(arg []byte, r *Reply) (cursor uint64, ok bool) {
	n, ok := ParseCursor(arg)
	c.scanned = uint32(n >> CursorBits)
	switch {
	case !ok || c.scanned >= max(c.Partitions, 1) || c.SinglePartition && c.scanned != 0 && c.scanned != c.Partition:
		r.Error(ErrCursor)
		return 0, false
	case c.scanned != c.Partition && !c.SinglePartition:
		return store.CursorEnd, true // that partition has no keys yet; see package routing
	}
	return n & (1<<CursorBits - 1), true
}

// CursorAfter converts the cursor returned by the store's scan to a cluster-wide cursor. At the end of a partition it
// returns the start of the next one, and after the last partition 0.
func (c *Context) CursorAfter(next uint64) uint64 {
	switch {
	case c.SinglePartition:
		return next
	case next != 0:
		return next | uint64(c.scanned)<<CursorBits
	case c.scanned+1 < c.Partitions:
		return uint64(c.scanned+1) << CursorBits
	}
	return 0
}

// ParseCursor parses a cursor as Redis does with strtoul: the empty string is 0, and a leading plus sign is allowed.
func ParseCursor(arg []byte) (uint64, bool) {
	arg = CString(arg)
	if len(arg) == 0 {
		return 0, true
	}
	if len(arg) > 1 && arg[0] == '+' {
		arg = arg[1:]
	}
	n, err := strconv.ParseUint(string(arg), 10, 64)
	return n, err == nil
}

// A merge moves keys into a partition that a scan may have passed. The cursors that clients get therefore carry the number
// of merges so far, modulo stampCount, above the partition number, and a scan starts over when that number changes.
const (
	stampShift = CursorBits + 14
	stampCount = 113 // fits in 7 bits, and divides no difference between two numbers of partitions that are powers of two
)

// StampCursor adds the number of merges to a cursor. The end of a scan remains 0.
func StampCursor(cursor uint64, merges int) uint64 {
	if cursor == 0 {
		return 0
	}
	return cursor | uint64(merges%stampCount)<<stampShift
}

// UnstampCursor undoes StampCursor, or returns the start of a scan if the number of merges differs. It returns an invalid
// cursor unchanged.
func UnstampCursor(arg []byte, merges int) []byte {
	n, ok := ParseCursor(arg)
	switch stamp := n >> stampShift; {
	case !ok || stamp >= stampCount || merges == 0:
		return arg
	case stamp != uint64(merges%stampCount):
		n = 0
	}
	return strconv.AppendUint(nil, WithoutStamp(n), 10)
}

// WithoutStamp returns the partition number and the position of a cursor.
func WithoutStamp(cursor uint64) uint64 { return cursor & (1<<stampShift - 1) }

// IsStaleCursor reports whether a scan starts over at a cursor.
func IsStaleCursor(cursor uint64, merges int) bool {
	return cursor != 0 && cursor>>stampShift != uint64(merges%stampCount)
}
