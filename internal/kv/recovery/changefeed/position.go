package changefeed

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// position records how far the caller has seen the changes of each partition that it follows. It keeps the invariant of a watch's
// token: revisions lists exactly the partitions that can hold selected keys at the position.
//
// After resuming, the position is ahead of the replay, and already reflects the splits, merges and changes of layout that the replay
// meets on its way there. So only an entry beyond the position may change which partitions are listed.
type position struct {
	replay    *replay
	filter    Filter
	cluster   uint64
	revisions map[uint32]uint64
	verified  bool // see verify
}

func newPosition(r *replay, o Options) *position {
	pos := &position{replay: r, filter: o.Filter, cluster: operations.ClusterHash(o.ClusterID), revisions: map[uint32]uint64{}}
	if o.Resume != nil {
		maps.Copy(pos.revisions, o.Resume.Revisions)
		return pos
	}
	for _, p := range r.partitions {
		pos.follow(p)
	}
	return pos
}

func (pos *position) token() []byte {
	return operations.ResumeToken{Cluster: pos.cluster, Revisions: pos.revisions}.Encode()
}

func (pos *position) hasSelectedKeys(p *partition) bool {
	return pos.filter.mayMatchIn(p.slots, pos.replay.layout.Layout)
}

// follow moves the position up to p's revision if p can hold selected keys, and otherwise removes p from it.
func (pos *position) follow(p *partition) {
	if pos.hasSelectedKeys(p) {
		pos.revisions[p.number] = max(pos.revisions[p.number], p.store.Revision())
	} else {
		delete(pos.revisions, p.number)
	}
}

// advance moves the position past an entry of p, which had the given changes.
func (pos *position) advance(p *partition, changes []Change, event reshaping) {
	switch {
	case event.layoutChanged:
		pos.followLayout()
	case pos.replay.isAhead(p):
		// A watch needs all revisions of a token on the same side of a change of layout. Until the other partitions have applied
		// it too, the position moves only past what the caller has received.
		if len(changes) > 0 {
			pos.revisions[p.number] = changes[len(changes)-1].Revision
		}
	case pos.isBefore(p, event):
		pos.follow(p)
		if event.split != nil {
			pos.follow(event.split)
		}
		if event.absorbed != nil {
			delete(pos.revisions, event.absorbed.number)
		}
	}
}

// isBefore reports whether the position precedes the entry that p has just applied, and follows keys that the entry can affect.
func (pos *position) isBefore(p *partition, event reshaping) bool {
	if event.absorbed != nil {
		if _, followsChild := pos.revisions[event.absorbed.number]; followsChild {
			return true // no position after the merge lists the child
		}
	}
	seen, follows := pos.revisions[p.number]
	return follows && seen < p.store.Revision()
}

// followLayout continues in the partitions of the new layout, unless the position is already there.
func (pos *position) followLayout() {
	if pos.verified || slices.Min(slices.Collect(maps.Values(pos.revisions))) < pos.replay.layout.Revision {
		for _, p := range pos.replay.partitions {
			pos.follow(p)
		}
	}
}

// verify checks that a resumed position misses no partition with selected keys. That is only known once the replay has reached
// the position, because a token does not list the splits and merges that precede it.
func (pos *position) verify() error {
	if pos.verified || slices.ContainsFunc(pos.replay.partitions, pos.replay.isAhead) {
		return nil
	}
	for number, revision := range pos.revisions {
		if p := pos.replay.find(number); p == nil || p.store.Revision() < revision {
			return nil
		}
	}
	for _, p := range pos.replay.partitions {
		if _, follows := pos.revisions[p.number]; !follows && pos.hasSelectedKeys(p) {
			return ErrOtherKeys
		}
		pos.follow(p)
	}
	pos.verified = true
	return nil
}
