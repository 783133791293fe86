package valuetype

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var sortedSetType = Type{
	Kind: store.SortedSet, Name: "zset", JSONName: "sorted_set", Format: formats.Collections, EventClass: 'z', WriteEvent: "zadd",
	Encoding: func(c *command.Context, key []byte, it store.Item) string {
		v := keyspace.OpenSortedSet(c.Store, key, it)
		return v.EncodingBySettings()
	},
	AppendRDB: appendSortedSet, Restore: restoreSortedSet,
	Parts: NamePart | ScorePart, Ordered: true, Writable: true,
	Open: func(c *command.Context, key []byte, it store.Item) Collection {
		return &sortedSet{keyspace.OpenSortedSet(c.Store, key, it)}
	},
	Commands: Commands{
		Length: []string{"zcard"}, Read: []string{"zrange", "0", "-1"}, Put: []string{"zadd", "1", ""},
		Delete: []string{"zrem", ""}, Increment: []string{"zincrby", "1", ""},
	},
}

func appendSortedSet(dst []byte, c *command.Context, key []byte, it store.Item, limit int) []byte {
	s, from := keyspace.OpenSortedSet(c.Store, key, it), len(dst)
	dst = rdb.Begin(dst, store.SortedSet, s.Len())
	s.Each(0, func(member []byte, score float64) bool {
		dst = rdb.AppendScore(rdb.AppendString(dst, member), score)
		return len(dst)-from <= limit
	})
	return dst
}

func restoreSortedSet(c *command.Context, key, payload []byte, expireAt int64) bool {
	return restoreCollection(c, key, payload, expireAt, func() bool {
		s := keyspace.OpenSortedSet(c.Store, key, store.Item{})
		rdb.Read(payload, func(e rdb.Element) { s.Put(e.Name, e.Score) })
		s.Save()
		return true
	})
}

type sortedSet struct{ keyspace.SortedSet }

func (s *sortedSet) Element(name []byte) (Element, bool) {
	score, ok := s.Score(name)
	return Element{Name: name, Score: score}, ok
}

func (s *sortedSet) PutElement(e *Element) (isNew bool) {
	s.Update(e.Name, func(_ float64, exists bool) (float64, bool) {
		isNew = !exists
		return e.Score, true
	})
	return isNew
}

func (s *sortedSet) RemoveElement(name []byte) bool { return s.Remove(name) }
func (s *sortedSet) ScanElements(cursor uint64, f func(Element)) uint64 {
	return s.Scan(cursor, 1, func(member []byte, score float64) bool {
		f(Element{Name: member, Score: score})
		return true
	})
}

func (s *sortedSet) EachElement(from int, f func(Element) bool) {
	s.Each(from, func(member []byte, score float64) bool { return f(Element{Name: member, Score: score}) })
}

func (s *sortedSet) RemoveElements(from, n int) { s.RemoveRange(from, n) }
