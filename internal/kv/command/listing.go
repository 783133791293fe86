package command

import "bytes"

var matchAll = []byte("*")

// KeyPattern returns the pattern of the keys that a command enumerates, which may be in any partition. It returns false
// if the command does not enumerate keys.
func (s *Spec) KeyPattern(args [][]byte) (pattern []byte, ok bool) {
	switch s.Name {
	case "dbsize", "randomkey", "flushdb", "ringkv.flushdb":
		return matchAll, true
	case "keys":
		return args[1], true
	case "scan":
		for i := 2; i+1 < len(args); i += 2 {
			if Is(args[i], "MATCH") {
				return args[i+1], true
			}
		}
		return matchAll, true
	}
	return nil, false
}

// HasKeysMatching reports whether the store holds all keys of database 0 that match pattern. In a gathered store, a pattern
// whose keys have not been fetched is recorded, and the call is repeated with those keys.
func (c *Context) HasKeysMatching(pattern []byte) bool {
	if c.gathered == nil {
		return c.Partitions <= 1
	}
	if _, listed := c.listed[string(pattern)]; !listed {
		c.unlisted = append(c.unlisted, bytes.Clone(pattern))
	}
	return true
}
