package store

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// attempt is what it takes to undo a whole log entry that misses: the undo log, and the state that Rollback does not cover.
type attempt struct {
	undo        *undoLog
	feed        Feed
	users       users
	staged      stagedValues
	incoming    mergeCopy
	evictedKeys [ring.Databases]uint64
	commands    uint64
	start       uint64 // Store.startRevision
	metadata    []priorMetadata
	blocks      []priorBlock
	requests    *requests // nil until they change; it shares the indexes with the store
	reindexed   []indexChange
	edited      edits
}

type priorMetadata struct {
	metadataKey
	value []byte
}

// BeginAttempt starts an attempt at writes with that many arguments; see Loads. The caller must hold the write lock continuously
// until EndAttempt returns.
func (s *Store) BeginAttempt(l *Loads, args int) {
	l.begin(s.Tiering.tier, args)
	s.beginAttempt(l)
}

func (s *Store) beginAttempt(l *Loads) {
	s.Begin()
	s.attempt = &attempt{
		undo: s.undo, feed: s.Feed, users: s.users, staged: s.Staging.values.freeze(), incoming: s.Incoming.mergeCopy,
		evictedKeys: s.evictedKeys, commands: s.commands, start: s.startRevision,
	}
	s.Tiering.loads, s.Tiering.edited = l, &s.attempt.edited
	if c := s.Incoming.store; c != nil {
		c.beginAttempt(l)
	}
}

// EndAttempt keeps the changes since BeginAttempt and returns true, unless the attempt has missed. It then undoes them all.
func (s *Store) EndAttempt() (kept bool) {
	a, l := s.attempt, s.Tiering.loads
	s.attempt, s.Tiering.loads, s.Tiering.edited, l.parent = nil, nil, nil, nil
	a.edited.close()
	s.blocks.endAttempt(a.blocks, !l.missed)
	s.requests.short.changes, s.requests.long.changes = nil, nil
	if c := a.incoming.store; c != nil && c.EndAttempt() {
		c.Reclaim(math.MaxInt) // the copy has no other opportunity
	}
	if !l.missed {
		s.Commit()
		return true
	}
	s.Feed, s.startRevision = a.feed, a.start
	for s.undo != a.undo { // a command that has ended early leaves its log open
		s.Rollback()
	}
	s.Rollback()
	s.users, s.Staging.values, s.Incoming.mergeCopy, s.evictedKeys, s.commands = a.users, a.staged, a.incoming, a.evictedKeys, a.commands
	for _, m := range slices.Backward(a.metadata) {
		s.metadata.putCopy(m.ns, m.name, m.value)
	}
	if a.requests != nil {
		s.requests = *a.requests
	}
	for _, c := range slices.Backward(a.reindexed) {
		c.undo()
	}
	return false
}

// saveRequests is called before the requests change. a may be nil.
func (a *attempt) saveRequests(r *requests) {
	if a == nil || a.requests != nil {
		return
	}
	a.requests = &requests{ids: r.ids.clone(), short: r.short, long: r.long}
	a.requests.short.chunks, a.requests.long.chunks = slices.Clone(r.short.chunks), slices.Clone(r.long.chunks)
	r.short.changes, r.long.changes = &a.reindexed, &a.reindexed
}

// isRestorable reports whether a rollback may bring back keys that Clear has removed from the index.
func (s *Store) isRestorable() bool {
	if s.attempt == nil {
		return s.undo != nil
	}
	for l := s.undo; l != nil; l = l.outer {
		if l.cleared != nil {
			return true
		}
	}
	return false
}
