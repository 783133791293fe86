package store

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// copyChild builds a frozen copy of child in parent, from fragments of up to limit bytes. It calls between after each.
func copyChild(t require.TestingT, parent, child *Store, limit int, between func()) {
	slots := child.splitLeftovers.own
	status := CopyStatus{Merge: 1, Child: 1, FirstSlot: uint16(slots.First), EndSlot: uint16(slots.End)}
	require.NoError(t, parent.Incoming.SetStatus(status))
	e := child.NewExporter(limit)
	defer e.Release()
	status.Index, status.Frozen, status.Revision = 1, true, child.Revision()
	for isLast := false; !isLast; {
		var piece []byte
		for piece, isLast = e.Next(); len(piece) > 0; between() {
			n := min(len(piece), limit)
			require.NoError(t, parent.Incoming.AddFragment(piece[:n], n == len(piece)))
			piece = piece[n:]
		}
	}
	require.NoError(t, parent.Incoming.SetStatus(status))
}

// The parent has not pruned the child's keys, so its stale copies must not reappear.
func TestMergeUndoesSplit(t *testing.T) {
	const keys = 200
	key := func(i int) []byte { return []byte("key-" + strconv.Itoa(i)) }
	s := New(1)
	s.Feed.KeepHistory(1 << 20)
	for i := range keys {
		s.Set(key(i), []byte("old"), 0)
	}
	s.RecordReply(RequestID{1}, Fingerprint{}, []byte("both"), 100, 0)
	lower, upper := ring.AllSlots.Halves()
	child := s.Split(lower, upper, 1)
	split, deleted := s.Revision(), []byte(nil)
	want := map[string]Item{}
	for i := range keys {
		switch {
		case !child.Slots.Owns(key(i)):
			want[string(key(i))] = Item{Value: []byte("old"), Version: uint64(i + 1)}
		case i%2 == 0:
			deleted = key(i)
			child.Set(deleted, []byte("new"), 0)
			child.Delete(deleted)
		default:
			child.Set(key(i), []byte("new"), 7)
			want[string(key(i))] = Item{Value: []byte("new"), ExpireAt: 7, Version: child.Revision()}
		}
	}
	child.RecordReply(RequestID{2}, Fingerprint{}, []byte("child"), 100, 0)
	child.PutMetadata(CommitRecords, "txn", []byte("record"))
	own, memory := s.Len(), s.Usage().Live
	copyChild(t, s, child, 1<<10, func() { require.Error(t, s.Absorb(), "the copy is not frozen") })
	require.Equal(t, own, s.Len())
	require.Greater(t, s.Usage().Live, memory+s.Incoming.Copy().Bytes())

	require.NoError(t, s.Absorb())
	requireInvariants(t, s)
	require.Zero(t, s.Incoming.Status())
	require.Equal(t, len(want), s.Len())
	for name, item := range want {
		got, _ := s.Get([]byte(name))
		require.Equal(t, item, got, name)
	}
	require.Zero(t, s.Slots.Extent())
	require.Equal(t, child.Revision()+1, s.Revision())
	require.True(t, s.SetSince(deleted, split), "a transaction that watches the key must still abort")
	require.Equal(t, 2, s.requests.long.count)
	_, reply, _ := s.LookupReply(RequestID{2}, 0)
	require.Equal(t, "child", string(reply))
	require.Equal(t, "record", string(s.Metadata(CommitRecords, "txn")))

	s.Begin()
	s.Set(deleted, []byte("rolled back"), 0)
	s.Rollback()
	s.Set(deleted, []byte("again"), 0)
	var revisions []uint64
	require.True(t, s.Feed.Changes(split, func(c Change) bool { revisions = append(revisions, c.Revision); return true }))
	require.Equal(t, []uint64{split + 1, child.Revision() + 2}, revisions, "the history skips the child's revisions")
	count := uint64(0)
	require.True(t, s.Feed.Absorbed()[0].Changes(split, func(Change) bool { count++; return true }))
	require.Equal(t, child.Revision()-split, count)
}

// putSortedSet sets a key to a sorted set with two trees.
func putSortedSet(s *Store, key []byte, count int) {
	c := Collection{}
	for n := range c.Trees {
		t := s.Tree(key, SortedSet, n, tree.Root{})
		for i := range count + 1 {
			element := fmt.Append(tree.AppendScore(nil, float64(i)), "member-", i)
			at, _ := t.Seek(t.Order.AppendKey(nil, element))
			t.Insert(&at, element)
		}
		c.Trees[n] = t.Root
	}
	s.Put(key, SortedSet, &c, 0)
}

// requireSameKeys compares the keys and the counters of two stores, but not the versions.
func requireSameKeys(t require.TestingT, want, got *Store) {
	requireInvariants(t, got)
	require.Equal(t, want.Len(), got.Len())
	require.Equal(t, want.collections, got.collections)
	require.Equal(t, want.databases, got.databases)
	require.Equal(t, want.expiry.expirySum, got.expiry.expirySum)
	want.Scan(0, math.MaxInt32, func(key []byte, it Item) bool {
		other, _ := got.Get(key)
		require.True(t, other.Exists() && it.ExpireAt == other.ExpireAt && want.hashValue(it, 1) == got.hashValue(other, 1), "%q", key)
		return true
	})
}

// A store that splits and merges repeatedly equals one that never split. It may restart from a snapshot at any point of a copy,
// and snapshots that are open during a merge do not change.
func TestMergedStoreEqualsOneThatNeverSplit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		whole, s := New(1), New(1)
		lower, upper := ring.AllSlots.Halves()
		write := func(halves ...*Store) {
			for range rapid.IntRange(0, 40).Draw(t, "writes") {
				n, size := rapid.IntRange(0, 40).Draw(t, "key"), rapid.SampledFrom([]int{0, 5, 700}).Draw(t, "size")
				key, op := inDatabase(n%3*5, n), rapid.IntRange(0, 4).Draw(t, "op")
				owner := halves[0]
				if !owner.Slots.Owns(key) {
					owner = halves[1]
				}
				for _, to := range []*Store{whole, owner} {
					switch op {
					case 0:
						to.Delete(key)
					case 1:
						addMembers(to, key, n, size)
					case 2:
						putSortedSet(to, key, size/2)
					default:
						to.Set(key, bytes.Repeat([]byte{byte(n + op)}, size), int64(n%2*(n+op)))
					}
				}
			}
		}
		for write(s); ; {
			child := s.Split(lower, upper, 1)
			write(s, child)
			restartAt := rapid.IntRange(1, 12).Draw(t, "restartAt")
			copyChild(t, s, child, rapid.SampledFrom([]int{300, 4000, 1 << 20}).Draw(t, "limit"), func() {
				if restartAt--; restartAt == 0 {
					hash, content := s.Hash(), snapshotBytes(t, s)
					_, err := Distribute(bytes.NewReader(content), func([]byte) *Store { return nil }, 0)
					require.NoError(t, err)
					require.NoError(t, s.Restore(bytes.NewReader(content)))
					require.Equal(t, hash, s.Hash())
				}
			})
			require.Equal(t, child.Hash(), s.Incoming.Copy().Hash())
			hash, open := s.Hash(), s.Snapshot()
			if rapid.Bool().Draw(t, "release") {
				open.Release()
			}
			require.NoError(t, s.Absorb())
			write(s)
			requireSameKeys(t, whole, s)
			if open.store != nil {
				var content bytes.Buffer
				_, err := open.WriteTo(&content)
				require.NoError(t, err)
				require.Equal(t, hash, mustRestore(t, content.Bytes()).Hash())
				open.Release()
			}
			if rapid.Bool().Draw(t, "done") {
				return
			}
		}
	})
}

func TestMergeKeepsUseCounts(t *testing.T) {
	s := withPolicy("allkeys-lfu", "")
	lower, upper := ring.AllSlots.Halves()
	for i := range 100 {
		s.Set(numberedKey(i), []byte("v"), 0)
	}
	child := s.Split(lower, upper, 1)
	for i := range 100 {
		for range i % 4 {
			map[bool]*Store{false: s, true: child}[child.Slots.Owns(numberedKey(i))].RecordUse(numberedKey(i), false)
		}
	}
	copyChild(t, s, child, 100, func() {})
	require.NoError(t, s.Absorb())
	for i := range 100 {
		count, _ := s.Evictor.UseCount(numberedKey(i))
		require.Equal(t, i%4, count, i)
	}
	shrinkTo(t, 0, s)
}

func TestDamagedPiecesAreRejected(t *testing.T) {
	lower, upper := ring.AllSlots.Halves()
	s := New(1)
	s.Feed.KeepHistory(1 << 20)
	child := s.Split(lower, upper, 1)
	child.Set([]byte("a"), []byte("v"), 0)
	addMembers(child, []byte("{a}list"), 0, 3)
	e := child.NewExporter(1 << 20)
	defer e.Release()
	first, _ := e.Next()
	keys, _ := e.Next()
	status := CopyStatus{Merge: 1, FirstSlot: uint16(upper.First), EndSlot: uint16(upper.End)}
	add := func(s *Store, pieces ...[]byte) (err error) {
		s.Incoming.Discard()
		require.NoError(t, s.Incoming.SetStatus(status))
		for i := 0; i < len(pieces) && err == nil; i++ {
			err = s.Incoming.AddFragment(pieces[i], true)
		}
		return err
	}
	for n := range first {
		require.Error(t, add(s, first[:n]))
	}
	for n := range keys {
		require.Error(t, add(s, first, keys[:n]))
	}
	require.Error(t, add(s, first, keys, keys))
	require.NoError(t, add(s, first, keys))
	status.Index, status.Frozen, status.Revision = 1, true, child.Revision()+1
	require.ErrorContains(t, s.Incoming.SetStatus(status), "revision")
}
