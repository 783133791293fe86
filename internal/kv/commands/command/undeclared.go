package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Transaction locks are taken on keys, so a command that discovers its keys only while it runs (a script, SORT with BY
// or GET, FLUSHDB) cannot be checked against them in advance. Three rules keep such a command serializable:
//
//   - A write waits at the leader until the partition has no locks at all. The leader decides this before the entry
//     exists, so replicas of every version apply the same log with the same result.
//   - As part of a cross-partition transaction, it locks its whole partition (see twophase.Plan).
//   - A read runs immediately, and is discarded and retried if it encounters a locked key (Context.CanAccess).

// UsesUndeclaredKeys reports whether a call may read or write keys that are not among its key arguments.
func (s *Spec) UsesUndeclaredKeys(args [][]byte) bool {
	switch {
	case s.Scope == Partitions, s.Flags&DatabaseWide != 0:
		return true
	case s.Undeclared != nil:
		return s.Undeclared(s, args)
	case s.Program != nil:
		uses := false
		s.forEachCommand(args, func(s *Spec, args [][]byte) { uses = uses || s.UsesUndeclaredKeys(args) })
		return uses
	}
	return slices.ContainsFunc(s.KeySpecs, func(k KeySpec) bool { return k.ReadsPatternKeys != nil && k.ReadsPatternKeys(args) })
}

// DiscoversKeys reports whether a write waits for a partition without locks only because its keys are not known in advance. Unlike a flush,
// it may turn out to use none of the locked ones.
func (s *Spec) DiscoversKeys(args [][]byte) bool {
	if s.Program == nil {
		return s.IsWrite() && s.MayAccessUndeclared && s.UsesUndeclaredKeys(args)
	}
	discovers := false
	s.forEachCommand(args, func(s *Spec, args [][]byte) {
		discovers = discovers || (s.MayAccessUndeclared && s.UsesUndeclaredKeys(args))
	})
	return s.IsWrite() && discovers
}

// blocksRead reports whether a read of key must wait for a transaction that may have committed in its primary partition
// but is not yet applied in this one. The anchor key of a single-partition database stands for all of its keys.
func blocksRead(st *store.Store, partition uint32, key []byte) bool {
	decidedElsewhere := func(encoded []byte) bool {
		l, locked := ParseLock(encoded)
		return locked && l.Primary != partition
	}
	if decidedElsewhere(lockOn(st, key)) {
		return true
	}
	if database, name := ring.ParseStoredKey(key); ring.IsSinglePartition(key) && len(name) == 0 {
		for locked, encoded := range st.AllMetadata(store.Transactions) {
			if ring.Database([]byte(locked)) == database && decidedElsewhere(encoded) {
				return true
			}
		}
	}
	return false
}
