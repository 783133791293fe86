package command

import "slices"

// inspections are the commands that do not count as a use of their keys, as in Redis, or that delete them anyway.
var inspections = []string{
	"exists", "type", "ttl", "pttl", "expiretime", "pexpiretime", "object|encoding", "object|freq", "object|idletime", "object|refcount",
	"memory|usage", "debug|object", "del", "unlink",
}

// apiCommands are the internal commands that access keys for a client of the HTTP and gRPC API. The others only wrap commands
// that record their own uses, or do maintenance.
var apiCommands = []string{
	"ringkv.read", "ringkv.write", "ringkv.writeonce", "ringkv.elements.get", "ringkv.elements.change",
	"ringkv.document.get", "ringkv.document.set", "ringkv.document.merge",
}

// FetchStep is the name of the step that reads keys for a workspace. It counts as their use, because the commands that read them there
// never reach their partitions.
const FetchStep = "ringkv.fetch"

// IsInspection reports whether the command does not count as a use of its keys.
func (s *Spec) IsInspection() bool { return !s.usesKeys && slices.Contains(inspections, s.FullName) }

// deriveUses sets usesKeys, countsLookups, ignoresValues and isCostly.
func (s *Spec) deriveUses() {
	direct := s.HasKeys() && s.Group != "scripting" && (s.Flags&Internal == 0 || slices.Contains(apiCommands, s.Name))
	s.usesKeys = direct && !s.IsInspection() || s.Name == FetchStep
	s.countsLookups = direct && s.hasLookups()
	s.ignoresValues = slices.Contains(valueBlind, s.FullName)
	s.isCostly = slices.Contains(costlyCommands, s.FullName)
}

// recordUses records that a command uses its keys. A write calls it first, so that creating a key does not count.
func (c *Context) recordUses(spec *Spec, args [][]byte) {
	if spec.usesKeys && !c.noTouch && c.Store.TracksUses() {
		for k := range spec.KeySpecs {
			modifies := spec.IsWrite() && spec.KeySpecs[k].Flags&KeyRO == 0
			first, last, step := spec.KeySpecs[k].Find(args)
			for i := first; i <= last; i += step {
				c.Store.RecordUse(args[i], modifies)
			}
		}
	}
}

// UseCount is store.Evictor.UseCount. It returns false in a write, whose result must be the same on all replicas.
func (c *Context) UseCount(key []byte) (count int, ok bool) {
	if !c.isRead {
		return 0, false
	}
	return c.Store.Evictor.UseCount(key)
}
