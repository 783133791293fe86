package command

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// Lookups holds keyspace hits and misses. A Context collects them for its commands, and its owner takes them once it knows that the
// commands will not run again. Commands with CountsHits are counted by the server instead, unless a script calls them.
type Lookups struct{ Hits, Misses int }

// readingWrites are the writes that count a lookup for each of their keys, as in Redis. Other writes count only their source keys,
// or call Context.CountLookup if it depends on their options.
var readingWrites = []string{"getex", "getdel", "getset", "pfmerge", "xreadgroup", "xack", "xackdel", "xclaim", "xautoclaim"}

// hasLookups reports whether any key argument counts as a hit or miss.
func (s *Spec) hasLookups() bool {
	if s.Flags&Internal != 0 || s.FullName == "memory|usage" || s.FullName == "debug|object" {
		return false
	}
	return slices.ContainsFunc(s.KeySpecs, func(k KeySpec) bool { return s.looksUp(k.Flags) })
}

// looksUp reports whether keys with these flags count as hits or misses.
func (s *Spec) looksUp(flags KeyFlags) bool {
	return !s.IsWrite() || flags&KeyRO != 0 || slices.Contains(readingWrites, s.Name)
}

// CountLookup counts a keyspace hit or miss that does not follow from the command's Spec.
func (c *Context) CountLookup(found bool) {
	switch {
	case !c.CountsLookups:
	case found:
		c.Lookups.Hits++
	default:
		c.Lookups.Misses++
	}
}

// countsLookups reports whether a command must run through runCounted.
func (c *Context) countsLookups(spec *Spec) bool {
	return spec.countsLookups && c.CountsLookups && (spec.Flags&CountsHits == 0 || c.InScript)
}

// runCounted runs a command and counts its lookups. If it has one key, its own access shows whether that exists, so the key is not
// looked up twice.
func (c *Context) runCounted(spec *Spec, args [][]byte, r *Reply) {
	before, from := c.Lookups, len(r.Buf)
	first, last, _ := spec.KeySpecs[0].Find(args)
	hasOneKey := first == last && len(spec.KeySpecs) == 1
	if !hasOneKey {
		c.lookUpKeys(spec, args)
	}
	if c.misses = 0; c.Workspace != nil {
		c.Workspace.Run(c, spec, args, r)
	} else {
		spec.Run(c, args, r)
	}
	switch {
	case hasOneKey && c.misses > 0:
		c.Lookups.Misses++
	case from < len(r.Buf) && r.Buf[from] == '-' && !IsWrongType(r.Buf[from:]): // invalid arguments, or the command will be retried
		c.Lookups = before
	case hasOneKey:
		c.Lookups.Hits++
	}
}

// lookUpKeys counts the keys of a command that has not run yet. Unlike Item it has no side effects, because only one replica calls it.
func (c *Context) lookUpKeys(spec *Spec, args [][]byte) {
	if c.Workspace != nil {
		c.Workspace.Prepare(spec, args)
	}
	for k := range spec.KeySpecs {
		if !spec.looksUp(spec.KeySpecs[k].Flags) {
			continue
		}
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			it, _ := c.Store.Head(args[i])
			c.CountLookup(it.Exists() && !it.Expired(c.Now) && !keyspace.IsExpiredHash(c.Store, it, c.Now))
		}
	}
}

// IsWrongType reports whether a reply is the error for a key of another type, which counts as a hit.
func IsWrongType(reply []byte) bool { return bytes.HasPrefix(reply, []byte("-WRONGTYPE ")) }
