package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// A leader's log contains every committed entry unless a majority has lost acknowledged entries, which a power loss on
// all nodes can cause under sync: Interval. A replica that kept them then has committed entries that the group has
// overwritten. Where raft notices this it panics, again after every restart; where it does not, it acknowledges entries
// that the replica does not have. Such a replica is therefore quarantined and rebuilt from the others.

// committedLog is the committed prefix of a replica's log.
type committedLog struct {
	log    *wal.Group
	commit uint64
}

// checkAppend returns an error if an append conflicts with the committed entries. term is the replica's current term.
func (c committedLog) checkAppend(m *raftpb.Message, term uint64) error {
	if m.GetTerm() < term || m.GetIndex() > c.commit {
		return nil // stale leader, or entirely above the commit index
	}
	if err := c.check(m.GetIndex(), m.GetLogTerm()); err != nil {
		return err
	}
	for _, e := range m.GetEntries() {
		if err := c.check(e.GetIndex(), e.GetTerm()); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error if an entry with a different term is committed at index.
func (c committedLog) check(index, term uint64) error {
	commit := c.commit
	if index > commit {
		return nil
	}
	have, err := c.log.Term(index)
	switch {
	case errors.Is(err, wal.ErrCompacted):
		// Terms never decrease along a log.
		if have, err = c.log.Term(commit); err != nil || term <= have {
			return nil
		}
	case err != nil || have == term:
		return nil
	}
	return fmt.Errorf("entry %d of term %d conflicts with the committed log (term %d, up to entry %d): "+
		"a majority has lost acknowledged entries, which a power loss can cause with sync: Interval", index, term, have, commit)
}
