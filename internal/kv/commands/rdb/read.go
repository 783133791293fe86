package rdb

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Element is one element of a value. Its slices are valid until the next element is read.
type Element struct {
	// Name is the string, the text of a document, the encoding of a Bloom filter, or a list element, member or field name.
	Name []byte
	// Value and ExpireAt are set for hash fields. ExpireAt is in Unix milliseconds, or 0 if the field does not expire.
	Value    []byte
	ExpireAt int64
	// Score is set for sorted set members.
	Score float64
}

// layout describes how the elements of an RDB type are encoded.
type layout struct {
	kind store.Kind
	// pack is the encoding of the strings that hold the elements.
	pack packing
	// hasCount is set if the value starts with the number of packs or elements.
	hasCount bool
}

var layouts = map[byte]layout{
	typeString:          {store.String, unpacked, false},
	typeList:            {store.List, unpacked, true},
	typeSet:             {store.Set, unpacked, true},
	typeHash:            {store.Hash, unpacked, true},
	typeHashTTL:         {store.Hash, unpacked, true},
	typeSortedText:      {store.SortedSet, unpacked, true},
	typeSortedSet:       {store.SortedSet, unpacked, true},
	typeHashValkey:      {store.Hash, unpacked, true},
	typeHashZipmap:      {store.Hash, zipmap, false},
	typeListZiplist:     {store.List, ziplist, false},
	typeListZiplists:    {store.List, ziplist, true},
	typeListListpacks:   {store.List, listpack, true},
	typeSetIntset:       {store.Set, intset, false},
	typeSetListpack:     {store.Set, listpack, false},
	typeHashZiplist:     {store.Hash, ziplist, false},
	typeHashListpack:    {store.Hash, listpack, false},
	typeHashTTLListpack: {store.Hash, listpack, false},
	typeSortedZiplist:   {store.SortedSet, ziplist, false},
	typeSortedListpack:  {store.SortedSet, listpack, false},
	typeStream:          {store.Stream, unpacked, true}, // see ReadStream
	typeStream2:         {store.Stream, unpacked, true},
	typeStream3:         {store.Stream, unpacked, true},
	typeStream4:         {store.Stream, unpacked, true},
	typeStream5:         {store.Stream, unpacked, true},
}

// KindOf returns the kind of a payload's value, or false if its type is not supported.
func KindOf(payload []byte) (store.Kind, bool) {
	if len(payload) == 0 {
		return 0, false
	}
	if kind, ok := moduleKindOf(payload[0], payload[1:]); ok {
		return kind, true
	}
	f, ok := layouts[payload[0]]
	return f.kind, ok
}

// Read calls add for each element of a payload's value. It returns false if the value is malformed or an empty
// collection, in which case the caller must discard the elements already added. Like Redis, it ignores trailing bytes.
func Read(payload []byte, add func(Element)) bool {
	return len(payload) > 0 && ReadValue(payload[0], payload[1:], add)
}

// ReadValue is like Read but takes the type and value separately.
func ReadValue(id byte, b []byte, add func(Element)) bool {
	if _, ok := moduleKindOf(id, b); ok {
		text, ok := readModuleString(b)
		if ok {
			add(Element{Name: text})
		}
		return ok
	}
	f, ok := layouts[id]
	if !ok {
		return false
	}
	if f.kind == store.Stream {
		return readEntries(id, b, add)
	}
	valid, found := readElements(f, id, b, add)
	return valid && found
}

// readElements reads a value that is not a stream. found is false for a collection without elements.
func readElements(f layout, id byte, b []byte, add func(Element)) (valid, found bool) {
	v := valueDecoder{layout: f, id: id, add: add}
	v.rest, v.budget = b, maxDecompressedBytes
	if v.id == typeHashTTL || v.id == typeHashTTLListpack {
		v.baseTime = int64(v.uint64())
	}
	strings := uint64(1)
	if v.hasCount {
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

// readEntries calls add for each entry of a stream, with the ID as Name and the encoded fields and values as Value. An
// empty stream is valid.
func readEntries(id byte, b []byte, add func(Element)) bool {
	s := keyspace.OpenStream(store.New(0), nil, store.Item{})
	if !ReadLegacyStream(id, b, &s) {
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

// valueDecoder holds the state for decoding one value.
type valueDecoder struct {
	reader
	layout
	id       byte  // RDB type
	baseTime int64 // earliest field expiration
	add      func(Element)
	found    bool
	scratch  [3][maxIntDigits]byte
}

func (v *valueDecoder) element(e Element) {
	if v.bad || math.IsNaN(e.Score) || e.ExpireAt < 0 {
		v.bad = true
		return
	}
	v.found = true
	v.add(e)
}

func (v *valueDecoder) readElement() {
	var e Element
	if v.id == typeHashTTL {
		if after := v.length(v.byte()); after > 0 {
			e.ExpireAt = v.baseTime + int64(after) - 1
		}
	}
	e.Name = v.string(v.scratch[0][:])
	switch v.kind {
	case store.Hash:
		e.Value = v.string(v.scratch[1][:])
	case store.SortedSet:
		e.Score = v.score(v.id)
	}
	if v.id == typeHashValkey {
		e.ExpireAt = max(int64(v.uint64()), 0) // -1 means no TTL
	}
	v.element(e)
}

// score reads a member's score. It is an 8-byte float or, in old files, a length byte followed by text. The lengths 253
// to 255 denote NaN and the infinities.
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

func (v *valueDecoder) readPack() {
	const plain = 1 // a large element stored outside a listpack
	if v.id == typeListListpacks && v.length(v.byte()) == plain {
		v.element(Element{Name: v.string(v.scratch[0][:])})
		return
	}
	p := v.pack.open(v.string(v.scratch[0][:]))
	for p.more() {
		e := Element{Name: p.next(&p.reader, v.scratch[0][:])}
		switch v.kind {
		case store.Hash:
			e.Value = p.next(&p.reader, v.scratch[1][:])
		case store.SortedSet:
			score, err := strconv.ParseFloat(string(p.next(&p.reader, v.scratch[1][:])), 64)
			e.Score, p.bad = score, p.bad || err != nil
		}
		if v.id == typeHashTTLListpack {
			at, ok := command.ParseInt(p.next(&p.reader, v.scratch[2][:]))
			e.ExpireAt, p.bad = at, p.bad || !ok
		}
		if v.bad = p.bad; !v.bad {
			v.element(e)
		}
	}
	v.bad = v.bad || p.bad
}
