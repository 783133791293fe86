package rdb

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Element is one of a value. Its bytes are good until the next one.
type Element struct {
	// Name is the string itself, or the name of a field.
	Name []byte
	// Value and ExpireAt are those of a field; ExpireAt is in milliseconds since the Unix epoch, 0
	// for never.
	Value    []byte
	ExpireAt int64
	// Score is that of a member of a sorted set.
	Score float64
}

// form says how the elements of a type are written.
type form struct {
	kind store.Kind
	// pack is how the strings are packed that hold the elements.
	pack packing
	// many: the number of strings, or of elements, is before the first.
	many bool
}

var forms = map[byte]form{
	typeString:         {store.String, unpacked, false},
	typeList:           {store.List, unpacked, true},
	typeSet:            {store.Set, unpacked, true},
	typeHash:           {store.Hash, unpacked, true},
	typeHashTimes:      {store.Hash, unpacked, true},
	typeSortedText:     {store.SortedSet, unpacked, true},
	typeSortedSet:      {store.SortedSet, unpacked, true},
	typeHashValkey:     {store.Hash, unpacked, true},
	typeHashZipmap:     {store.Hash, zipmap, false},
	typeListZiplist:    {store.List, ziplist, false},
	typeListZiplists:   {store.List, ziplist, true},
	typeListListpacks:  {store.List, listpack, true},
	typeSetIntset:      {store.Set, intset, false},
	typeSetListpack:    {store.Set, listpack, false},
	typeHashZiplist:    {store.Hash, ziplist, false},
	typeHashListpack:   {store.Hash, listpack, false},
	typeHashTimesPack:  {store.Hash, listpack, false},
	typeSortedZiplist:  {store.SortedSet, ziplist, false},
	typeSortedListpack: {store.SortedSet, listpack, false},
	typeStream:         {store.Stream, unpacked, true}, // see ReadStream
	typeStream2:        {store.Stream, unpacked, true},
	typeStream3:        {store.Stream, unpacked, true},
	typeStream4:        {store.Stream, unpacked, true},
	typeStream5:        {store.Stream, unpacked, true},
}

// KindOf returns the kind of a payload's value, or false if it is none that can be read.
func KindOf(payload []byte) (store.Kind, bool) {
	if len(payload) == 0 {
		return 0, false
	}
	f, ok := forms[payload[0]]
	return f.kind, ok
}

// Read calls add for each element of a payload's value. It returns false for what makes no sense, and
// for an empty collection; what was added until then counts for nothing. As Redis does, it does not
// mind bytes that follow.
func Read(payload []byte, add func(Element)) bool {
	return len(payload) > 0 && ReadValue(payload[0], payload[1:], add)
}

// ReadValue is Read for a type and a value that are not together.
func ReadValue(id byte, b []byte, add func(Element)) bool {
	f, ok := forms[id]
	if !ok {
		return false
	}
	if f.kind == store.Stream {
		return readEntries(id, b, add)
	}
	sound, found := readElements(f, id, b, add)
	return sound && found
}

// readElements reads a value that is not a stream. found is false for a collection without elements.
func readElements(f form, id byte, b []byte, add func(Element)) (sound, found bool) {
	v := value{form: f, id: id, add: add}
	v.rest, v.budget = b, maxBytes
	if v.id == typeHashTimes || v.id == typeHashTimesPack {
		v.first = int64(v.uint64())
	}
	strings := uint64(1)
	if v.many {
		strings = v.length(v.byte())
	}
	for ; strings > 0 && !v.bad; strings-- {
		if v.pack == unpacked {
			v.readElement()
		} else {
			v.readPack()
		}
	}
	return !v.bad, v.found
}

// readEntries calls add for the entries of a stream: the ID, and all fields with their values. There may
// be none.
func readEntries(id byte, b []byte, add func(Element)) bool {
	s := keyspace.OpenStream(store.New(0), nil, store.Item{})
	if !ReadStream(id, b, &s) {
		return false
	}
	s.Each(keyspace.ID{}, func(e *keyspace.StreamEntry) bool {
		var fields []byte
		e.Each(func(name, value []byte) { fields = AppendString(AppendString(fields, name), value) })
		add(Element{Name: e.ID.Append(nil), Value: fields})
		return true
	})
	return true
}

// value is one that is being read.
type value struct {
	reader
	form
	id    byte  // of the type
	first int64 // when the first field expires
	add   func(Element)
	found bool
	rooms [3][longestNumber]byte
}

func (v *value) element(e Element) {
	if v.bad || math.IsNaN(e.Score) || e.ExpireAt < 0 {
		v.bad = true
		return
	}
	v.found = true
	v.add(e)
}

func (v *value) readElement() {
	var e Element
	if v.id == typeHashTimes {
		if after := v.length(v.byte()); after > 0 {
			e.ExpireAt = v.first + int64(after) - 1
		}
	}
	e.Name = v.string(v.rooms[0][:])
	switch v.kind {
	case store.Hash:
		e.Value = v.string(v.rooms[1][:])
	case store.SortedSet:
		e.Score = v.score(v.id)
	}
	if v.id == typeHashValkey {
		e.ExpireAt = max(int64(v.uint64()), 0) // -1: never
	}
	v.element(e)
}

// score reads the score of a member: eight bytes or, in old files, a byte that is the length of the
// text that follows it, or stands for what is no number or infinite.
func (r *reader) score(id byte) float64 {
	if id != typeSortedText {
		return math.Float64frombits(r.uint64())
	}
	switch n := r.byte(); n {
	case 253:
		return math.NaN()
	case 254:
		return math.Inf(1)
	case 255:
		return math.Inf(-1)
	default:
		score, err := strconv.ParseFloat(string(r.take(uint64(n))), 64)
		r.bad = r.bad || err != nil
		return score
	}
}

func (v *value) readPack() {
	const plain = 1 // a long element stands for itself
	if v.id == typeListListpacks && v.length(v.byte()) == plain {
		v.element(Element{Name: v.string(v.rooms[0][:])})
		return
	}
	p := v.pack.open(v.string(v.rooms[0][:]))
	for p.more() {
		e := Element{Name: p.next(&p.reader, v.rooms[0][:])}
		switch v.kind {
		case store.Hash:
			e.Value = p.next(&p.reader, v.rooms[1][:])
		case store.SortedSet:
			score, err := strconv.ParseFloat(string(p.next(&p.reader, v.rooms[1][:])), 64)
			e.Score, p.bad = score, p.bad || err != nil
		}
		if v.id == typeHashTimesPack {
			at, ok := command.ParseInt(p.next(&p.reader, v.rooms[2][:]))
			e.ExpireAt, p.bad = at, p.bad || !ok
		}
		if v.bad = p.bad; !v.bad {
			v.element(e)
		}
	}
	v.bad = v.bad || p.bad
}
