package command

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
)

// mergeReplies merges the replies of the parts into c.Out.
func mergeReplies(c *Call, parts []Part) {
	out := &c.Out
	if mergeErrors(c, parts) {
		return
	}
	size := 0
	for _, p := range parts {
		size += len(p.Call.Out.Buf)
	}
	if size > maxEncodedReply && !c.Spec.IsWrite() && c.Spec.Merge != MergeFound { // which ends the reply early
		out.Error(ErrReplyTooLong)
		return
	}
	if size > maxUnchargedReply && c.Spec.Merge != MergeFound {
		out.Buf = slices.Grow(out.Buf, size+headRoom) // this copy was charged to the parts
	}
	var ok bool
	switch c.Spec.Merge {
	case MergeSum:
		ok = mergeSum(out, parts)
	case MergeMin:
		ok = mergeMin(out, parts)
	case MergeRandom:
		ok = mergeRandom(out, parts)
	case MergeOK:
		out.OK()
		ok = true
	case MergeSame:
		out.Buf = append(out.Buf, parts[0].Call.Out.Buf...)
		ok = true
	case MergeByKey:
		ok = mergeByKey(out, parts)
	case MergeConcat:
		ok = mergeConcat(out, parts)
	case MergeFound:
		ok = mergeFound(c, parts)
	case MergeTokens:
		ok = mergeTokens(out, parts)
	}
	if !ok {
		out.Reset()
		out.Error("ERR the partitions returned inconsistent replies to '" + c.Spec.FullName + "'")
	}
}

// retriable lists the error codes that tell a client that its command was not executed, and may be repeated.
var retriable = []string{NotLoaded, "READONLY", "MASTERDOWN", ClusterDown, "TRYAGAIN", "NOREPLICAS", "MOVED", "ASK", "OOM", "DISKFULL"}

// mergeErrors writes the first error among the parts to c.Out and reports whether there was one. If other parts of a
// write succeeded, a retriable error becomes UnknownResult, so that clients do not repeat the whole command.
func mergeErrors(c *Call, parts []Part) bool {
	var first *Call
	failed := 0
	for _, p := range parts {
		if !p.Call.Out.IsError() {
			continue
		}
		failed++
		// An unknown outcome takes precedence over any other error.
		if first == nil || strings.HasPrefix(string(p.Call.Out.Buf[1:]), UnknownResult) {
			first = p.Call
		}
	}
	if first == nil {
		return false
	}
	if IsLayoutError(first.Out.Buf) {
		c.Out.Buf = append(c.Out.Buf, first.Out.Buf...)
		return true
	}
	message := strings.TrimRight(string(first.Out.Buf[1:]), "\r\n")
	kind, _, _ := strings.Cut(message, " ")
	if c.Spec.IsWrite() && failed < len(parts) && slices.Contains(retriable, kind) {
		message = UnknownResult + " some of the keys were written, others were not: " + message
	}
	c.Out.Error(message)
	return true
}

func mergeSum(out *Reply, parts []Part) bool {
	total := int64(0)
	for _, p := range parts {
		n, rest, ok := ReplyHeader(p.Call.Out.Buf, ':')
		if !ok || len(rest) > 0 {
			return false
		}
		total += n
	}
	out.Int(total)
	return true
}

func mergeMin(out *Reply, parts []Part) bool {
	least := int64(math.MaxInt64)
	for _, p := range parts {
		n, rest, ok := ReplyHeader(p.Call.Out.Buf, ':')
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
func mergeRandom(out *Reply, parts []Part) bool {
	total := int64(0)
	var chosen []byte
	for _, p := range parts {
		n, key := int64(1), p.Call.Out.Buf
		if elements, rest, ok := ReplyHeader(key, '*'); ok {
			if n, key, ok = ReplyHeader(rest, ':'); !ok || elements != 2 || n < 0 {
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
func mergeByKey(out *Reply, parts []Part) bool {
	n := 0
	for _, p := range parts {
		n += len(p.keys)
	}
	elements := make([][]byte, n)
	for _, p := range parts {
		count, rest, ok := ReplyHeader(p.Call.Out.Buf, '*')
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
func mergeTokens(out *Reply, parts []Part) bool {
	n := 0
	for _, p := range parts {
		n += len(p.keys)
	}
	all := make([]int64, n)
	for _, p := range parts {
		state, ok := Integers(p.Call.Out.Buf)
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

func mergeConcat(out *Reply, parts []Part) bool {
	total := 0
	for _, p := range parts {
		n, _, ok := ReplyHeader(p.Call.Out.Buf, '*')
		if !ok || n < 0 {
			return false
		}
		total += int(n)
	}
	out.Array(total)
	for _, p := range parts {
		_, rest, _ := ReplyHeader(p.Call.Out.Buf, '*')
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
	n, rest, ok := ReplyHeader(b, '$')
	if !ok {
		return 0, false
	}
	if n < 0 {
		return len(b) - len(rest), true
	}
	size := len(b) - len(rest) + int(n) + 2
	return size, size <= len(b)
}
