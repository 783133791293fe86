package command

import "strconv"

const (
	// MaxElements is how many elements a key can have.
	MaxElements = 1<<32 - 1
	// MaxReplyBytes is how long the reply to one command about many elements can become. It
	// decides whether writes such as LPOP are executed, so it is the same everywhere. Longer ones
	// could not be forwarded between nodes.
	MaxReplyBytes = 120 << 20
)

// HasRoom tells whether a key with so many elements may get so many more, or adds the error reply.
func (r *Reply) HasRoom(length, more int) bool {
	if length+more <= MaxElements {
		return true
	}
	r.Error("ERR a key can have " + strconv.Itoa(MaxElements) + " elements: use another one for more")
	return false
}

// Fits tells whether what was added since the reply had so many bytes is not too long. Otherwise an
// error takes its place, which says what to do instead. Whoever adds many elements asks after each
// of them, and changes nothing before.
func (r *Reply) Fits(from int, instead string) bool {
	if r.Len()-from <= MaxReplyBytes {
		return true
	}
	r.refuseLong(from, instead)
	return false
}

// MayFit is Fits before count elements are added, each of which is a string of at least so many bytes.
func (r *Reply) MayFit(count int64, shortest int, instead string) bool {
	if count <= MaxReplyBytes/int64(shortest+len("$0\r\n\r\n")) {
		return true
	}
	r.refuseLong(len(r.Buf), instead)
	return false
}

// Shortest returns, for MayFit, the least length of n elements of which count are drawn. It returns 0 unless looking at all of
// them is much cheaper than drawing, and could make a difference.
func Shortest(count int64, n int, length func(i int) int) int {
	if count <= briefElements || count/8 < int64(n) || count > MaxReplyBytes/int64(len("$0\r\n\r\n")) {
		return 0
	}
	shortest := MaxReplyBytes
	for i := range n {
		shortest = min(shortest, length(i))
	}
	return shortest
}

func (r *Reply) refuseLong(from int, instead string) {
	if r.Buf = r.Buf[:from]; from == r.start {
		r.skipped = 0 // all of it belonged to this command
	}
	r.Error(replyTooLong + instead)
}

var replyTooLong = "ERR the reply would have more than " + strconv.Itoa(MaxReplyBytes>>20) + " MiB: "

// ErrReplyTooLong is the reply in place of one that is longer than MaxReplyBytes, if the command has no better advice.
var ErrReplyTooLong = replyTooLong + "read fewer keys at once, or use a pipeline"
