package sortedsets

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// replyTooLargeHint is the advice in the error for an oversized reply.
const replyTooLargeHint = "ask for fewer members, or read them with ZSCAN"

// addScoreOf appends a member's score, or null if the member does not exist.
func addScoreOf(set *keyspace.SortedSet, member []byte, r *command.Reply) {
	if score, exists := set.Score(member); exists {
		r.Double(score)
		return
	}
	r.Null()
}

// memberWriter writes a reply that lists members. With scores, the reply is a flat array in RESP2 and an array of pairs
// in RESP3.
type memberWriter struct {
	*command.Reply
	from       int // offset of the reply in Buf
	withScores bool
}

func newMemberWriter(r *command.Reply, withScores bool) memberWriter {
	return memberWriter{r, len(r.Buf), withScores}
}

// begin writes the array header for n members.
func (w memberWriter) begin(n int) {
	if w.withScores && w.Proto < 3 {
		n *= 2
	}
	w.Array(n)
}

// add appends a member and reports whether the reply is within the size limit.
func (w memberWriter) add(member []byte, score float64) (fits bool) {
	if w.withScores && w.Proto >= 3 {
		w.Array(2)
	}
	w.Bulk(member)
	if w.withScores {
		w.Double(score)
	}
	return w.Fits(w.from, replyTooLargeHint)
}
