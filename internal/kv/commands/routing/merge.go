package routing

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Gather arranges for c to complete with the merged reply once all its parts have completed. It does nothing if the
// only part is c itself. It must be called before any part is submitted.
func Gather(c *command.Call, parts []Part) {
	if len(parts) == 0 || parts[0].Call == c {
		return
	}
	c.Allowance().WillCopy()
	own := append([]Part(nil), parts...) // the caller reuses its slice
	left := new(atomic.Int32)
	left.Store(int32(len(own)))
	for _, p := range own {
		p.Call.OnComplete = func(*command.Call) {
			if left.Add(-1) == 0 {
				mergeReplies(c, own)
				c.Finish()
			}
		}
	}
}

// mergeReplies merges the replies of the parts into c.Out.
func mergeReplies(c *command.Call, parts []Part) {
	out := &c.Out
	if mergeErrors(c, parts) {
		return
	}
	size := 0
	for _, p := range parts {
		size += len(p.Call.Out.Buf)
	}
	if size > command.MaxEncodedReply && !c.Spec.IsWrite() && c.Spec.Merge != command.MergeFound { // which ends the reply early
		out.Error(command.ErrReplyTooLong)
		return
	}
	if c.Spec.Merge != command.MergeFound {
		out.GrowForCopy(size)
	}
	var ok bool
	switch c.Spec.Merge {
	case command.MergeSum:
		ok = mergeSum(out, parts)
	case command.MergeMin:
		ok = mergeMin(out, parts)
	case command.MergeRandom:
		ok = mergeRandom(out, parts)
	case command.MergeOK:
		out.OK()
		ok = true
	case command.MergeSame:
		out.Buf = append(out.Buf, parts[0].Call.Out.Buf...)
		ok = true
	case command.MergeByKey:
		ok = mergeByKey(out, parts)
	case command.MergeConcat:
		ok = mergeConcat(out, parts)
	case command.MergeFound:
		ok = mergeFound(c, parts)
	case command.MergeTokens:
		ok = mergeTokens(out, parts)
	}
	if !ok {
		out.Reset()
		out.Error("ERR the partitions returned inconsistent replies to '" + c.Spec.FullName + "'")
	}
}

// retriable lists the error codes that tell a client that its command was not executed, and may be repeated.
var retriable = []string{
	command.NotLoaded, "READONLY", "MASTERDOWN", command.ClusterDown, "TRYAGAIN", "NOREPLICAS", "MOVED", "ASK", "OOM", "DISKFULL",
}

// mergeErrors writes the first error among the parts to c.Out and reports whether there was one. If other parts of a
// write succeeded, a retriable error becomes UnknownResult, so that clients do not repeat the whole command.
func mergeErrors(c *command.Call, parts []Part) bool {
	var first *command.Call
	failed := 0
	for _, p := range parts {
		if !p.Call.Out.IsError() {
			continue
		}
		failed++
		// An unknown outcome takes precedence over any other error.
		if first == nil || strings.HasPrefix(string(p.Call.Out.Buf[1:]), command.UnknownResult) {
			first = p.Call
		}
	}
	if first == nil {
		return false
	}
	if command.IsLayoutError(first.Out.Buf) {
		c.Out.Buf = append(c.Out.Buf, first.Out.Buf...)
		return true
	}
	message := strings.TrimRight(string(first.Out.Buf[1:]), "\r\n")
	kind, _, _ := strings.Cut(message, " ")
	if c.Spec.IsWrite() && failed < len(parts) && slices.Contains(retriable, kind) {
		message = command.UnknownResult + " some of the keys were written, others were not: " + message
	}
	c.Out.Error(message)
	return true
}

func mergeSum(out *command.Reply, parts []Part) bool {
	total := int64(0)
	for _, p := range parts {
		n, rest, ok := command.ReplyHeader(p.Call.Out.Buf, ':')
		if !ok || len(rest) > 0 {
			return false
		}
		total += n
	}
	out.Int(total)
	return true
}

func mergeMin(out *command.Reply, parts []Part) bool {
	least := int64(math.MaxInt64)
	for _, p := range parts {
		n, rest, ok := command.ReplyHeader(p.Call.Out.Buf, ':')
		if !ok || len(rest) > 0 {
			return false
		}
		least = min(least, n)
	}
	out.Int(least)
	return true
}

// mergeRandom picks the key of one part, weighted by key count. Each part's reply holds its key count and one key or null.
// The count is missing if the part was merged from several after a split, or if its leader does not know of a split yet.
func mergeRandom(out *command.Reply, parts []Part) bool {
	total := int64(0)
	var chosen []byte
	for _, p := range parts {
		n, key := int64(1), p.Call.Out.Buf
		if elements, rest, ok := command.ReplyHeader(key, '*'); ok {
			if n, key, ok = command.ReplyHeader(rest, ':'); !ok || elements != 2 || n < 0 {
				return false
			}
		}
		if len(key) == 0 || key[0] != '$' && key[0] != '_' {
			return false
		}
		if n == 0 || key[0] == '_' || string(key) == "$-1\r\n" {
			continue
		}
		if total += n; rand.Int64N(total) < n {
			chosen = key
		}
	}
	if chosen == nil {
		out.Null()
		return true
	}
	out.Buf = append(out.Buf, chosen...)
	return true
}

// mergeByKey merges the elements of the parts' arrays in key order.
func mergeByKey(out *command.Reply, parts []Part) bool {
	n := 0
	for _, p := range parts {
		n += len(p.keys)
	}
	elements := make([][]byte, n)
	for _, p := range parts {
		count, rest, ok := command.ReplyHeader(p.Call.Out.Buf, '*')
		if !ok || int(count) != len(p.keys) {
			return false
		}
		for _, k := range p.keys {
			size, ok := stringSize(rest)
			if !ok {
				return false
			}
			elements[k], rest = rest[:size], rest[size:]
		}
	}
	out.Array(n)
	for _, e := range elements {
		out.Buf = append(out.Buf, e...)
	}
	return true
}

// mergeTokens merges RINGKV.WATCH replies into -1 followed by one token per key; see Watched.
func mergeTokens(out *command.Reply, parts []Part) bool {
	n := 0
	for _, p := range parts {
		n += len(p.keys)
	}
	all := make([]int64, n)
	for _, p := range parts {
		state, ok := command.Integers(p.Call.Out.Buf)
		if !ok || len(state) != len(p.keys)+1 {
			return false
		}
		for i, k := range p.keys {
			all[k] = state[0]<<1 | state[1+i]
		}
	}
	out.Array(n + 1)
	out.Int(-1)
	for _, token := range all {
		out.Int(token)
	}
	return true
}

func mergeConcat(out *command.Reply, parts []Part) bool {
	total := 0
	for _, p := range parts {
		n, _, ok := command.ReplyHeader(p.Call.Out.Buf, '*')
		if !ok || n < 0 {
			return false
		}
		total += int(n)
	}
	out.Array(total)
	for _, p := range parts {
		_, rest, _ := command.ReplyHeader(p.Call.Out.Buf, '*')
		out.Buf = append(out.Buf, rest...)
	}
	return true
}

// stringSize returns the encoded size of the bulk string or null that b begins
// with.
func stringSize(b []byte) (int, bool) {
	if len(b) >= 3 && b[0] == '_' {
		return 3, true
	}
	n, rest, ok := command.ReplyHeader(b, '$')
	if !ok {
		return 0, false
	}
	if n < 0 {
		return len(b) - len(rest), true
	}
	size := len(b) - len(rest) + int(n) + 2
	return size, size <= len(b)
}
