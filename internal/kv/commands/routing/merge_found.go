package routing

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// mergeFound merges the results of the keys that have any, in key order. Each part's reply is an array of key-result pairs,
// a map, or a null array if it has no results.
func mergeFound(c *command.Call, parts []Part) bool {
	var all [][]byte
	for _, p := range parts {
		if p.Call.Out.IsNull() {
			continue
		}
		if all == nil {
			all = make([][]byte, len(c.Args))
		}
		results, ok := parseFound(p.Call.Out.Buf)
		if !ok || !placeFound(all, c, p.keys, results) {
			return false
		}
	}
	if all == nil {
		c.Out.NullArray()
		return true
	}
	size := 0
	all = slices.DeleteFunc(all, func(b []byte) bool {
		// As in one partition, the streams beyond the limit are left for the next read.
		if b == nil || size > command.MaxStreamReadBytes && !c.Spec.IsWrite() {
			return true
		}
		size += len(b)
		return false
	})
	c.Out.GrowForCopy(size)
	if c.Out.Proto >= 3 {
		c.Out.Map(len(all))
	} else {
		c.Out.Array(len(all))
	}
	for _, b := range all {
		c.Out.Buf = append(c.Out.Buf, b...)
	}
	return true
}

// keyResult is one key-result pair in the reply of a part.
type keyResult struct {
	name   []byte
	result []byte // encoded
	pair   []byte // the encoding of both
}

// parseFound splits an array of key-result pairs, or a map, into its pairs.
func parseFound(reply []byte) (results []keyResult, ok bool) {
	kind := reply[0]
	n, rest, ok := command.ReplyHeader(reply, kind)
	for ; ok && n > 0; n-- {
		pair := rest
		if kind != '%' {
			_, rest, _ = command.ReplyHeader(rest, '*')
		}
		length, name, isString := command.ReplyHeader(rest, '$')
		if !isString || length < 0 || length > int64(len(name)-2) {
			return nil, false
		}
		result := name[length+2:]
		size, complete := command.ReplySize(result)
		if !complete {
			return nil, false
		}
		rest = result[size:]
		results = append(results, keyResult{name: name[:length], result: result[:size], pair: pair[:len(pair)-len(rest)]})
	}
	return results, ok
}

// placeFound stores each result of a part in all, at the position of its key among the keys of c. It reports whether every result has
// a key. A name does not identify the position, because a key may be repeated and have a result for only some of its occurrences.
func placeFound(all [][]byte, c *command.Call, keys []int, results []keyResult) bool {
	first, last, _ := c.Spec.KeyRange(c.Args)
	occurrence := func(k int) (name, arg []byte) {
		_, name = ring.ParseStoredKey(c.Args[first+k])
		return name, c.Args[last+1+k]
	}
	selects, alwaysFinds := c.Spec.Selects, c.Spec.AlwaysFinds
	spare := map[string]int{} // the results of each key that belong to the occurrences that may have none
	if alwaysFinds != nil {
		for _, r := range results {
			spare[string(r.name)]++
		}
		for _, k := range keys {
			if name, arg := occurrence(k); alwaysFinds(arg) {
				spare[string(name)]--
			}
		}
	}
	for _, k := range keys {
		name, arg := occurrence(k)
		if len(results) == 0 || !bytes.Equal(name, results[0].name) || selects != nil && !selects(arg, results[0].result) {
			continue
		}
		if alwaysFinds != nil && !alwaysFinds(arg) {
			if spare[string(name)] == 0 {
				continue
			}
			spare[string(name)]--
		}
		all[k], results = results[0].pair, results[1:]
	}
	return len(results) == 0
}
