package sets

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// replyTooLargeHint is the advice in the error for an oversized reply.
const replyTooLargeHint = "read the members with SSCAN, or ask for fewer of them"

// has returns 1 if member is in set, and 0 otherwise.
func has(set *keyspace.Set, member []byte) int64 {
	if set.Has(member) {
		return 1
	}
	return 0
}

// addAll appends all members to a reply that starts at offset from. It reports whether the reply is within the size
// limit.
func addAll(set *keyspace.Set, from int, r *command.Reply) (fits bool) {
	fits = true
	set.Each(0, func(member []byte) bool {
		r.Bulk(member)
		fits = r.Fits(from, replyTooLargeHint)
		return fits
	})
	return fits
}
