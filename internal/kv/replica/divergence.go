package replica

import (
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/wal"
)

// A leader's log contains every committed entry unless a majority has lost acknowledged entries, which a power loss on
// all nodes can cause under sync: Interval. A replica that kept them then has committed entries that the group has
// overwritten. Where raft notices this it panics, again after every restart; where it does not, it acknowledges entries
// that the replica does not have. Such a replica is therefore quarantined and rebuilt from the others.

// checkAppendMatchesCommitted returns an error if an append conflicts with the locally committed entries.
func (r *Replica) checkAppendMatchesCommitted(m *raftpb.Message) error {
	if m.GetTerm() < r.raftTerm || m.GetIndex() > r.hard.newest.Commit {
		return nil // stale leader, or entirely above the commit index
	}
	if err := r.checkMatchesCommitted(m.GetIndex(), m.GetLogTerm()); err != nil {
		return err
	}
	for _, e := range m.GetEntries() {
		if err := r.checkMatchesCommitted(e.GetIndex(), e.GetTerm()); err != nil {
			return err
		}
	}
	return nil
}

// checkMatchesCommitted returns an error if an entry with a different term is committed at index.
func (r *Replica) checkMatchesCommitted(index, term uint64) error {
	commit := r.hard.newest.Commit
	if index > commit {
		return nil
	}
	have, err := r.log.Term(index)
	switch {
	case errors.Is(err, wal.ErrCompacted):
		// Terms never decrease along a log.
		if have, err = r.log.Term(commit); err != nil || term <= have {
			return nil
		}
	case err != nil || have == term:
		return nil
	}
	return fmt.Errorf("entry %d of term %d is not what is committed here (term %d, up to entry %d): "+
		"a majority has lost what it had confirmed, as a power loss can do with sync: Interval", index, term, have, commit)
}
