package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// layoutSetting is the entry in Settings that holds the latest change of the cluster's database layout:
//
//	+-------+----------+--------+------+------------+
//	| count | revision | layout | time | key groups |   little endian; the layout is 1 for ring.Whole
//	+-------+----------+--------+------+------------+
//	    4        8         1       8        rest
//
// If either layout has key groups, the rest is the new one, a zero byte and the previous one. Otherwise it is empty.
const (
	layoutSetting      = "ringkv-layout"
	layoutSettingBytes = 21
)

// LayoutChange returns the latest change of the database layout. The caller must hold the read lock.
func (s *Store) LayoutChange() (c ring.LayoutChange) {
	b := s.Metadata(Settings, layoutSetting)
	if len(b) < layoutSettingBytes {
		return c
	}
	c.Count, c.Revision = int(binary.LittleEndian.Uint32(b)), binary.LittleEndian.Uint64(b[4:])
	if rest := b[layoutSettingBytes:]; len(rest) > 0 {
		// Every read gets here, so this must not allocate. Metadata values are replaced, and never modified.
		layout, previous, _ := strings.Cut(unsafe.String(&rest[0], len(rest)), "\x00")
		c.Layout, c.Previous = ring.Layout(layout), ring.Layout(previous)
	} else if b[12] == 1 {
		c.Layout = ring.Whole
	}
	return c
}

// LayoutTime returns the latest time, in Unix milliseconds, of the partitions from which a change of layout has moved keys here, or 0.
// The partition must not use an earlier time, or keys that had expired there would reappear. The caller must hold the read lock.
func (s *Store) LayoutTime() int64 {
	b := s.Metadata(Settings, layoutSetting)
	if len(b) < layoutSettingBytes {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(b[13:]))
}

// LimitLayoutTime lowers LayoutTime to at most latest. The caller must hold the write lock.
func (s *Store) LimitLayoutTime(latest int64) {
	if s.LayoutTime() > latest {
		b := bytes.Clone(s.Metadata(Settings, layoutSetting))
		binary.LittleEndian.PutUint64(b[13:], uint64(latest))
		s.PutMetadata(Settings, layoutSetting, b)
	}
}

// ForgetLayoutChange removes the record of layout changes, which does not apply to a restored cluster. The caller must hold the
// write lock.
func (s *Store) ForgetLayoutChange() {
	if s.LayoutChange().Count > 0 {
		s.PutMetadata(Settings, layoutSetting, nil)
	}
}

// layoutMarker is the key of the changes that mark a change of layout. To a reader that does not know them, they clear database 0.
var layoutMarker = append(ring.Anchor(0), layoutSetting...)

// LayoutCount returns the ring.LayoutChange.Count of the layout change that c marks, or 0 if it is an ordinary change.
func (c *Change) LayoutCount() int {
	if c.Kind != ChangeClear || string(c.Key) != string(layoutMarker) {
		return 0
	}
	return int(c.ExpireAt)
}

// ChangeLayout calls move, which deletes the keys that get other names and inserts those that now belong here, and records the change.
// sourceTime raises LayoutTime. The caller must hold the write lock.
//
// The keys keep their versions, which come from other partitions, so the revision skips to c.Revision. The history has a marker on each
// side of the skipped revisions, and nothing in between: the keys have only moved. The only event is a ChangeReset.
func (s *Store) ChangeLayout(c ring.LayoutChange, sourceTime int64, move func()) {
	feed := s.Feed
	mark := func() {
		s.revision++
		feed.keep(ChangeClear, String, layoutMarker, nil, int64(c.Count))
	}
	mark()
	s.Feed.history, s.Feed.queues, s.revision = nil, nil, max(s.revision, c.Revision)
	move()
	if s.undo != nil {
		s.undo.tombstones.saveAll(&s.tombstones)
	}
	for i := range s.tombstones {
		s.tombstones[i] = s.revision // any absent key may have been set and deleted in another partition
	}
	s.Feed = feed
	mark()
	s.Stamps.reset()
	s.announce(Change{Kind: ChangeReset}, ring.Range{})

	b := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, uint32(c.Count)), c.Revision)
	if b = append(b, 0); c.Layout == ring.Whole {
		b[12] = 1
	}
	b = binary.LittleEndian.AppendUint64(b, uint64(max(sourceTime, s.LayoutTime())))
	if c.HasKeyGroups() {
		b = append(b, c.Layout+"\x00"+c.Previous...)
	}
	s.PutMetadata(Settings, layoutSetting, b)
}

// ImportMoved is like Import, but the keys keep their versions. It is for the move function of ChangeLayout.
func (s *Store) ImportMoved(exported []byte) error {
	in, err := openSnapshot(bytes.NewReader(exported))
	if err != nil {
		return fmt.Errorf("read exported values: %w", err)
	}
	return in.eachItem(func(it *storedItem) error { return in.putItem(s, it, 0) })
}

// SetMoved calls set, which must set one key, and gives that key a version. It is for the move function of ChangeLayout.
func (s *Store) SetMoved(version uint64, set func()) {
	revision := s.revision
	s.revision = version - 1
	set()
	s.revision = revision
}

// importLongReplies is ImportReplies for the records of one log. It skips the requests that already have a record.
func (s *Store) importLongReplies(records []byte) bool {
	all := s.requests.long.records()
	for rest := idempotencyRecord(records); len(rest) > 0; rest = rest[rest.size():] {
		if len(rest) < idempotencyHeader || rest.size() > min(len(rest), idempotencyHeader+MaxReplyBytes) {
			return false
		}
		if _, has := s.requests.long.index[rest.id()]; !has {
			all = append(all, rest)
		}
	}
	slices.SortStableFunc(all, func(a, b idempotencyRecord) int { return cmp.Compare(a.expireAt(), b.expireAt()) })
	s.attempt.saveRequests(&s.requests)
	s.requests.long = idempotencyLog{}
	for _, a := range all {
		s.RecordReply(a.id(), a.fingerprint(), a.reply(), a.expireAt(), 0)
	}
	return true
}
