package rdb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/store"
)

// A file is a head, entries, and a checksum:
//
//	REDIS0011 or VALKEY080       who wrote it, and the version of the format
//	fe n                         the keys that follow are of database n
//	fc tttttttt, or fd tttt      the next key expires then, in milliseconds or seconds since 1970
//	type key value               a key
//	ff cccccccc                  the end, and CRC-64/Jones of all before it; 0: there is none
//
// Other entries are notes for who loads the file, or of what the store does not have: see foreign.go.
const (
	opRAMLRU    = 107 // written by Redis Enterprise
	opKeyMeta   = 243
	opSlotInfo  = 244
	opFunction  = 245
	opModuleAux = 247
	opIdle      = 248
	opFrequency = 249
	opNote      = 250
	opSizes     = 251
	opMillis    = 252
	opSeconds   = 253
	opDatabase  = 254
	opEnd       = 255
)

// ErrCorrupt is wrapped by errors that mean that a file is no snapshot, or damaged.
var ErrCorrupt = errors.New("corrupt, or not a Redis or Valkey RDB file")

// Entry is a key of a file, or a part of it. Its bytes are good until the next one.
type Entry struct {
	DB  int
	Key []byte
	// ExpireAt is in milliseconds since the Unix epoch; 0: never.
	ExpireAt int64
	Kind     store.Kind
	// Type and Value are a payload's (see ReadValue and AppendPayload).
	Type  byte
	Value []byte
	// More tells that a large collection goes on in the next entry. Each part is a value by itself.
	More bool
	// Longest is how many bytes the longest string of the value has.
	Longest uint64
	// Foreign says what holds that is no kind of the store, in one word such as "stream", and which one
	// if there are several. Then there is no value.
	Foreign, Which string
	// Code is the source of a function library. Such an entry has the library's name as Key, and Foreign is Function.
	Code []byte
}

const (
	// partBytes is about how long the parts of a collection are.
	partBytes = 1 << 20
	// readAhead is how much is read at once.
	readAhead = 1 << 20
	// longestNote bounds the notes that are kept.
	longestNote = 256
)

// File reads a file from its beginning. It takes no more memory than its longest string or stream needs.
type File struct {
	reader // of what follows; its rest is the end of buf
	in     io.Reader
	err    error // of in

	valkey  bool // some types mean something else there
	version int
	notes   map[string]string

	buf    []byte // what was read
	offset int64  // of buf in the file
	keep   int    // the first byte of buf that is still needed; -1: none that was taken is
	summed int    // how much of buf is in sum
	sum    uint64

	entry Entry
	form  form   // of the entry's value
	key   []byte // room for that of the entry
	value []byte // room for its value
	head  []byte // with what each part of its value begins
	left  uint64 // how many elements, or packs of them, later parts have
}

// NewFile begins to read a file. The error says so if it is none.
func NewFile(in io.Reader) (*File, error) {
	f := &File{in: in, buf: make([]byte, 0, readAhead), keep: -1, sum: math.MaxUint64, notes: map[string]string{}}
	f.refill = f.fill
	head := f.take(9)
	digits, ok := bytes.CutPrefix(head, []byte("REDIS"))
	if !ok {
		digits, f.valkey = bytes.CutPrefix(head, []byte("VALKEY"))
	}
	var err error
	if f.version, err = strconv.Atoi(string(digits)); err != nil {
		return nil, f.fail("it does not start with REDIS or VALKEY and a version number")
	}
	return f, nil
}

// Version is that of the format, with the word that the file begins with.
func (f *File) Version() string {
	if f.valkey {
		return "VALKEY " + strconv.Itoa(f.version)
	}
	return "REDIS " + strconv.Itoa(f.version)
}

// Notes are what the writer noted about itself, such as redis-ver, as far as it was read.
func (f *File) Notes() map[string]string { return f.notes }

// Offset is how many bytes of the file were used.
func (f *File) Offset() int64 { return f.offset + int64(f.at()) }

// Rest returns what was read ahead, of what is behind the file's end.
func (f *File) Rest() []byte { return f.rest }

// at is where the reader is in buf.
func (f *File) at() int { return len(f.buf) - len(f.rest) }

// fill implements the reader's refill. No announced length is believed: the room grows as bytes
// arrive.
func (f *File) fill(n uint64) {
	at := f.at()
	drop := at
	if f.keep >= 0 {
		drop, f.keep = f.keep, 0
	}
	f.sumUp(drop)
	f.buf = f.buf[:copy(f.buf, f.buf[drop:])]
	f.offset += int64(drop)
	f.summed, at = 0, at-drop
	for uint64(len(f.buf)-at) < n && f.err == nil {
		if len(f.buf) == cap(f.buf) {
			f.buf = slices.Grow(f.buf, len(f.buf))
		}
		var read int
		read, f.err = f.in.Read(f.buf[len(f.buf):cap(f.buf)])
		f.buf = f.buf[:len(f.buf)+read]
	}
	f.rest = f.buf[at:]
}

func (f *File) sumUp(to int) {
	f.sum = crc64.Update(f.sum, jones, f.buf[f.summed:to])
	f.summed = to
}

// fail says what is wrong, and where.
func (f *File) fail(what string) error {
	switch {
	case errors.Is(f.err, io.EOF):
		return fmt.Errorf("%w: it is truncated at byte %d: check that it was copied completely", ErrCorrupt, f.offset+int64(len(f.buf)))
	case f.err != nil:
		return f.err
	}
	return fmt.Errorf("%w: %s (at byte %d)", ErrCorrupt, what, f.Offset())
}

// Next returns the next key, or the next part of a large one; io.EOF at the file's end.
func (f *File) Next() (*Entry, error) {
	if f.left > 0 {
		return f.readPart()
	}
	f.entry, f.budget = Entry{DB: f.entry.DB}, maxBytes
	for !f.bad {
		switch op := f.byte(); op {
		case opEnd:
			return nil, f.end()
		case opMillis:
			f.entry.ExpireAt = max(int64(f.uint64()), 1)
		case opSeconds:
			if b := f.take(4); b != nil {
				f.entry.ExpireAt = max(int64(int32(binary.LittleEndian.Uint32(b)))*1000, 1)
			}
		case opDatabase:
			f.entry.DB = int(f.length(f.byte()))
		case opSizes:
			f.skipLengths(2)
		case opSlotInfo:
			f.skipLengths(3)
		case opIdle, opRAMLRU:
			f.skipLengths(1)
		case opFrequency:
			f.take(1)
		case opNote:
			f.note()
		case opKeyMeta:
			if f.valkey {
				return nil, f.fail("it was written while slots were migrating to that server: create a new RDB file")
			}
			f.skipKeyMeta()
		case opModuleAux:
			f.skipLengths(3)
			f.skipModuleValue()
		case opFunction:
			if code := f.string(nil); !f.bad {
				return LibraryEntry(bytes.Clone(code)), nil
			}
		default:
			return f.readKey(op)
		}
	}
	return nil, f.fail("malformed entry")
}

// end checks the checksum.
func (f *File) end() error {
	f.sumUp(f.at())
	want := ^f.sum
	const versionOfChecksums = 5
	if f.version < versionOfChecksums {
		return io.EOF
	}
	got := f.uint64()
	if f.bad || got != 0 && got != want {
		return f.fail("checksum mismatch: copy the file again")
	}
	f.summed = f.at()
	return io.EOF
}

func (f *File) note() {
	name := string(f.string(make([]byte, longestNumber)))
	value := f.string(make([]byte, longestNumber))
	if len(name) <= longestNote && len(value) <= longestNote {
		f.notes[name] = string(value)
	}
}

func (f *File) readKey(id byte) (*Entry, error) {
	e := &f.entry
	id, preRelease := releasedType(id, f.valkey)
	e.Type = id
	f.key = append(f.key[:0], f.string(make([]byte, 0, longestNumber))...)
	e.Key = f.key
	known := false
	if f.form, known = formOf(id, f.valkey); !known {
		return f.readForeign(id)
	}
	if e.Kind = f.form.kind; e.Kind == store.Stream {
		return f.readStream(id)
	}
	f.head = f.head[:0]
	if preRelease {
		f.head = append(f.head, absoluteTimes...)
	} else if id == typeHashTimes || id == typeHashTimesPack {
		f.head = append(f.head, f.take(8)...)
	}
	if f.form.many {
		f.left = f.length(f.byte())
		return f.readPart()
	}
	f.keep = f.at()
	f.entry.Longest = f.skipString()
	return f.endValue(f.head)
}

// readPart reads as many elements as fit into a part.
func (f *File) readPart() (*Entry, error) {
	f.keep = f.at()
	n := 0
	for ; f.left > 0 && !f.bad && f.at()-f.keep < partBytes; f.left-- {
		f.skipElement()
		n++
	}
	f.entry.More = f.left > 0
	return f.endValue(appendLength(f.head, n))
}

// endValue makes the value out of its beginning and of what was taken since there is something to
// keep.
func (f *File) endValue(head []byte) (*Entry, error) {
	f.value = append(append(f.value[:0], head...), f.buf[f.keep:f.at()]...)
	f.entry.Value, f.keep = f.value, -1
	if f.bad {
		return nil, f.fail(fmt.Sprintf("the value of key %q is malformed", f.key))
	}
	return &f.entry, nil
}

// skipElement takes one of the strings, or of the elements, that a value has many of.
func (f *File) skipElement() {
	if f.entry.Type == typeHashTimes || f.entry.Type == typeListListpacks {
		f.skipLengths(1)
	}
	f.entry.Longest = max(f.entry.Longest, f.skipString())
	if f.form.pack != unpacked {
		return
	}
	switch f.form.kind {
	case store.Hash:
		f.entry.Longest = max(f.entry.Longest, f.skipString())
	case store.SortedSet:
		f.score(f.entry.Type)
	}
	if f.entry.Type == typeHashValkey {
		f.take(8)
	}
}

func (r *reader) skipLengths(n int) {
	for range n {
		r.length(r.byte())
	}
}

// skipString passes over a string and returns its length; that of an integer does not matter.
func (r *reader) skipString() (length uint64) {
	switch first := r.byte(); first {
	case int8Bit:
		r.take(1)
	case int16Bit:
		r.take(2)
	case int32Bit:
		r.take(4)
	case lzf:
		compressed := r.length(r.byte())
		length = r.length(r.byte())
		r.take(compressed)
	default:
		length = r.length(first)
		r.take(length)
	}
	return length
}

// HasTimes tells whether it is a hash of which fields expire.
func (e *Entry) HasTimes() bool {
	return e.Type == typeHashTimes || e.Type == typeHashTimesPack || e.Type == typeHashValkey
}

// Exists tells whether the entry has a value, or would have one if the store had its type.
func (e *Entry) Exists() bool { return e.Value != nil || e.Foreign != "" }

// TakePayload makes the entry hold what DUMP returned. It lies in the same bytes.
func (e *Entry) TakePayload(payload []byte) {
	if len(payload) <= footer {
		return
	}
	body := payload[:len(payload)-footer]
	valkey := binary.LittleEndian.Uint16(payload[len(body):]) >= firstOfValkey
	id, preRelease := releasedType(body[0], valkey)
	if e.Type, e.Value = id, body[1:]; preRelease {
		e.Value = append([]byte(absoluteTimes), e.Value...)
	}
	f, known := formOf(id, valkey)
	if e.Kind = f.kind; !known {
		e.Foreign, e.Value = foreignName(id, valkey), nil
		return
	}
	// Strings are measured without decompressing them, which fails for those that are too long.
	rest := File{reader: reader{rest: e.Value}, form: f, entry: Entry{Type: id}}
	if id == typeHashTimes || id == typeHashTimesPack {
		rest.take(8)
	}
	switch {
	case e.Kind == store.Stream:
		e.Longest = rest.skipStreamPacks()
	case f.many:
		for n := rest.number(); n > 0 && !rest.bad; n-- {
			rest.skipElement()
		}
		e.Longest = rest.entry.Longest
	default:
		e.Longest = rest.skipString()
	}
}

// IsEmpty reports whether the entry is a collection without elements. Old servers wrote such keys, and newer ones skip them.
func (e *Entry) IsEmpty() bool {
	const longestEmpty = 64
	if e.Foreign != "" || e.Kind == store.String || e.Kind == store.Stream || len(e.Value) > longestEmpty {
		return false
	}
	sound, found := readElements(forms[e.Type], e.Type, e.Value, func(Element) {})
	return sound && !found
}

// AppendPayload adds the payload of an entry's value, as RESTORE takes it.
func (e *Entry) AppendPayload(dst []byte) []byte {
	from := len(dst)
	return End(append(append(dst, e.Type), e.Value...), from)
}
