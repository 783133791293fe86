package command

import "strconv"

const (
	// MaxElements is the maximum number of elements in a collection.
	MaxElements = 1<<32 - 1
	// MaxReplyBytes is the maximum size of a command's multi-element reply. Longer replies could not be forwarded
	// between nodes. It determines whether writes such as LPOP are executed, so it must be the same on all nodes.
	MaxReplyBytes = 120 << 20
)

// HasRoom reports whether a collection of length elements can take more elements. If not, it writes an error reply.
func (r *Reply) HasRoom(length, more int) bool {
	if length+more <= MaxElements {
		return true
	}
	r.Error("ERR a key can have " + strconv.Itoa(MaxElements) + " elements: use another one for more")
	return false
}

// Fits reports whether the part of the reply after offset from is within MaxReplyBytes. If not, it replaces that part
// with an error that ends with advice. A command that returns many elements calls Fits after each one, and must not
// modify the store until all of them fit.
func (r *Reply) Fits(from int, advice string) bool {
	if r.Len()-from <= MaxReplyBytes {
		return true
	}
	r.refuseLong(from, advice)
	return false
}

// MayFit is like Fits, but checks in advance for count strings of at least shortest bytes each.
func (r *Reply) MayFit(count int64, shortest int, advice string) bool {
	if count <= MaxReplyBytes/int64(shortest+len("$0\r\n\r\n")) {
		return true
	}
	r.refuseLong(len(r.Buf), advice)
	return false
}

// Shortest returns, for MayFit, the minimum length among n elements from which count are sampled. It returns 0 unless
// visiting all elements is much cheaper than sampling and could affect the outcome.
func Shortest(count int64, n int, length func(i int) int) int {
	if count <= maxInlineElements || count/8 < int64(n) || count > MaxReplyBytes/int64(len("$0\r\n\r\n")) {
		return 0
	}
	shortest := MaxReplyBytes
	for i := range n {
		shortest = min(shortest, length(i))
	}
	return shortest
}

func (r *Reply) refuseLong(from int, advice string) { r.Fail(from, replyTooLong+advice) }

// Fail replaces the reply of a command, which began when Buf had the length from, with an error.
func (r *Reply) Fail(from int, message string) {
	r.Buf = r.Buf[:from]
	if from == r.start {
		r.skipped = 0 // all skipped bytes belonged to this command
	}
	r.Error(message)
}

var replyTooLong = "ERR the reply would have more than " + strconv.Itoa(MaxReplyBytes>>20) + " MiB: "

// ErrReplyTooLong replaces a reply longer than MaxReplyBytes if the command has no more specific advice.
var ErrReplyTooLong = replyTooLong + "read fewer keys at once, or use a pipeline"

// MaxCopiedBytes limits the total size of the whole values that one step of a transaction copies.
const MaxCopiedBytes = 32 << 20

// ErrSwapTooLarge is the reply to a SWAPDB whose databases exceed MaxCopiedBytes.
var ErrSwapTooLarge = "ERR the two databases hold more than " + strconv.Itoa(MaxCopiedBytes>>20) +
	" MiB, which is too much to swap atomically: use SELECT or MOVE instead. No data was changed"
