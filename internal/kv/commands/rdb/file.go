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

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// An RDB file consists of a header, records and a checksum:
//
//	REDIS0011 or VALKEY080       magic and format version
//	fe n                         subsequent keys belong to database n
//	fc tttttttt, or fd tttt      expiration of the next key, in Unix milliseconds or seconds
//	type key value               a key
//	ff cccccccc                  end marker and CRC-64/Jones of all preceding bytes, or 0 for no checksum
//
// Other records hold auxiliary metadata or data that the store does not support; see unsupported.go.
const (
	opRAMLRU        = 107 // written by Redis Enterprise
	opKeyMeta       = 243
	opSlotInfo      = 244
	opFunction      = 245
	opModuleAux     = 247
	opIdle          = 248
	opFrequency     = 249
	opAux           = 250
	opResizeDB      = 251
	opExpireMillis  = 252
	opExpireSeconds = 253
	opDatabase      = 254
	opEnd           = 255
)

// ErrCorrupt is wrapped by errors for input that is corrupt or not an RDB file.
var ErrCorrupt = errors.New("corrupt, or not a Redis or Valkey RDB file")

// Entry is a key read from a file, or one part of a large key. Its slices are valid until the next entry is read.
type Entry struct {
	DB  int
	Key []byte
	// ExpireAt is in Unix milliseconds, or 0 if the key does not expire.
	ExpireAt int64
	Kind     store.Kind
	// Type and Value are the RDB type and encoded value; see ReadValue and AppendPayload.
	Type  byte
	Value []byte
	// More is set if the collection continues in the next entry. Each part is a valid value on its own.
	More bool
	// MaxStringLen is the length of the longest string in the value.
	MaxStringLen uint64
	// Unsupported names the value's type, such as "module", if the store does not support it. Value is then nil.
	// ModuleName identifies a module type.
	Unsupported, ModuleName string
	// Code is the source of a function library. In such an entry, Key is the library's name and Unsupported is
	// Function.
	Code []byte
}

const (
	// partBytes is the approximate size of each part of a large collection.
	partBytes = 1 << 20
	// readAhead is the initial size of the read buffer.
	readAhead = 1 << 20
	// maxAuxLen limits the name and value of the auxiliary fields that are retained.
	maxAuxLen = 256
)

// File reads an RDB file sequentially. Its memory use is proportional to the largest string or stream in the file.
type File struct {
	reader // reader.rest is the unread suffix of buf
	in     io.Reader
	err    error // last error from in

	valkey      bool // Valkey assigns some type numbers differently
	version     int
	aux         map[string]string
	modules     map[string]bool
	hasChecksum bool

	buf         []byte // bytes read from in
	offset      int64  // file offset of buf[0]
	retainFrom  int    // first byte of buf that fill must keep, or -1 for only unread bytes
	checksummed int    // length of the prefix of buf included in sum
	sum         uint64

	entry     Entry
	layout    layout // layout of entry.Value
	key       []byte // buffer for entry.Key
	value     []byte // buffer for entry.Value
	head      []byte // prefix of each part of the value
	remaining uint64 // elements or packs left for later parts
}

// NewFile reads the header from in. It returns an error if in is not an RDB file.
func NewFile(in io.Reader) (*File, error) {
	f := &File{in: in, buf: make([]byte, 0, readAhead), retainFrom: -1, sum: math.MaxUint64, aux: map[string]string{}}
	f.modules = map[string]bool{}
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

// Version returns the file's magic word and format version, such as "REDIS 11".
func (f *File) Version() string {
	if f.valkey {
		return "VALKEY " + strconv.Itoa(f.version)
	}
	return "REDIS " + strconv.Itoa(f.version)
}

// IndexesField is the auxiliary field with the commands that create a cluster's search indexes; see schema.Script.
// Redis and Valkey ignore it.
const IndexesField = "ringkv-indexes"

// AuxFields returns the auxiliary fields read so far, such as redis-ver.
func (f *File) AuxFields() map[string]string { return f.aux }

// KeyMetadata is the name in ModuleData for what modules have attached to keys of other types.
const KeyMetadata = "key metadata"

// ModuleData returns the names of the module types whose data outside of values has been skipped so far. The value is false if that
// data is only numbers, such as the count of 0 that a module without state writes.
func (f *File) ModuleData() map[string]bool { return f.modules }

// HasChecksum reports, after Next has returned io.EOF, whether a checksum has confirmed the content.
func (f *File) HasChecksum() bool { return f.hasChecksum }

// Offset returns the number of bytes consumed.
func (f *File) Offset() int64 { return f.offset + int64(f.at()) }

// Rest returns the buffered bytes that were not consumed, which after io.EOF are those that follow the file.
func (f *File) Rest() []byte { return f.rest }

// at returns the reader's position in buf.
func (f *File) at() int { return len(f.buf) - len(f.rest) }

// fill implements reader.refill. It does not trust n, which comes from the input, and grows the buffer only as bytes
// arrive.
func (f *File) fill(n uint64) {
	at := f.at()
	drop := at
	if f.retainFrom >= 0 {
		drop, f.retainFrom = f.retainFrom, 0
	}
	f.updateChecksum(drop)
	f.buf = f.buf[:copy(f.buf, f.buf[drop:])]
	f.offset += int64(drop)
	f.checksummed, at = 0, at-drop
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

func (f *File) updateChecksum(to int) {
	f.sum = crc64.Update(f.sum, jones, f.buf[f.checksummed:to])
	f.checksummed = to
}

// fail returns the error for malformed input at the current offset. Truncation and read errors take precedence.
func (f *File) fail(what string) error {
	switch {
	case errors.Is(f.err, io.EOF):
		return fmt.Errorf("%w: it is truncated at byte %d: check that it was copied completely", ErrCorrupt, f.offset+int64(len(f.buf)))
	case f.err != nil:
		return f.err
	}
	return fmt.Errorf("%w: %s (at byte %d)", ErrCorrupt, what, f.Offset())
}

// Next returns the next key, or the next part of a large key. It returns io.EOF at the end of the file.
func (f *File) Next() (*Entry, error) {
	if f.remaining > 0 {
		return f.readPart()
	}
	f.entry, f.budget = Entry{DB: f.entry.DB}, maxDecompressedBytes
	for !f.bad {
		switch op := f.byte(); op {
		case opEnd:
			return nil, f.end()
		case opExpireMillis:
			f.entry.ExpireAt = max(int64(f.uint64()), 1)
		case opExpireSeconds:
			if b := f.take(4); b != nil {
				f.entry.ExpireAt = max(int64(int32(binary.LittleEndian.Uint32(b)))*1000, 1)
			}
		case opDatabase:
			f.entry.DB = int(f.length(f.byte()))
		case opResizeDB:
			f.skipLengths(2)
		case opSlotInfo:
			f.skipLengths(3)
		case opIdle, opRAMLRU:
			f.skipLengths(1)
		case opFrequency:
			f.take(1)
		case opAux:
			f.readAux()
		case opKeyMeta:
			if f.valkey {
				return nil, f.fail("it was written while slots were migrating to that server: create a new RDB file")
			}
			f.skipKeyMeta()
			f.modules[KeyMetadata] = true
		case opModuleAux:
			name := moduleName(f.length(f.byte()))
			f.skipLengths(2)
			f.modules[name] = f.skipModuleValue() || f.modules[name]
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

// end verifies the checksum and returns io.EOF on success.
func (f *File) end() error {
	f.updateChecksum(f.at())
	want := ^f.sum
	const firstChecksumVersion = 5
	if f.version < firstChecksumVersion {
		return io.EOF
	}
	got := f.uint64()
	if f.bad || got != 0 && got != want {
		return f.fail("checksum mismatch: copy the file again")
	}
	f.checksummed, f.hasChecksum = f.at(), got != 0
	return io.EOF
}

func (f *File) readAux() {
	name := string(f.string(make([]byte, maxIntDigits)))
	value := f.string(make([]byte, maxIntDigits))
	if len(name) <= maxAuxLen && len(value) <= maxAuxLen || name == IndexesField {
		f.aux[name] = string(value)
	}
}

func (f *File) readKey(id byte) (*Entry, error) {
	e := &f.entry
	id, preRelease := releasedType(id, f.valkey)
	e.Type = id
	f.key = append(f.key[:0], f.string(make([]byte, 0, maxIntDigits))...)
	e.Key = f.key
	if id == typeModule {
		return f.readModuleValue()
	}
	known := false
	if f.layout, known = layoutOf(id, f.valkey); !known {
		return f.readUnsupported(id)
	}
	if e.Kind = f.layout.kind; e.Kind == store.Stream {
		return f.readStream(id)
	}
	f.head = f.head[:0]
	if preRelease {
		f.head = append(f.head, absoluteTimes...)
	} else if id == typeHashTTL || id == typeHashTTLListpack {
		f.head = append(f.head, f.take(8)...)
	}
	if f.layout.hasCount {
		f.remaining = f.length(f.byte())
		return f.readPart()
	}
	f.retainFrom = f.at()
	f.entry.MaxStringLen = f.skipString()
	return f.endValue(f.head)
}

// readPart reads elements until the part reaches partBytes.
func (f *File) readPart() (*Entry, error) {
	f.retainFrom = f.at()
	n := 0
	for ; f.remaining > 0 && !f.bad && f.at()-f.retainFrom < partBytes; f.remaining-- {
		f.entry.MaxStringLen = max(f.entry.MaxStringLen, f.skipElement(f.entry.Type, f.layout))
		n++
	}
	f.entry.More = f.remaining > 0
	return f.endValue(appendLength(f.head, n))
}

// endValue sets the entry's value to head followed by the bytes consumed since retainFrom.
func (f *File) endValue(head []byte) (*Entry, error) {
	f.value = append(append(f.value[:0], head...), f.buf[f.retainFrom:f.at()]...)
	f.entry.Value, f.retainFrom = f.value, -1
	if f.bad {
		return nil, f.fail(fmt.Sprintf("the value of key %q is malformed", f.key))
	}
	return &f.entry, nil
}

// skipElement skips one element or pack of a counted value, and returns the length of its longest string.
func (r *reader) skipElement(id byte, f layout) (longest uint64) {
	if id == typeHashTTL || id == typeListListpacks {
		r.skipLengths(1)
	}
	longest = r.skipString()
	if f.pack != unpacked {
		return longest
	}
	switch f.kind {
	case store.Hash:
		longest = max(longest, r.skipString())
	case store.SortedSet:
		r.score(id)
	}
	if id == typeHashValkey {
		r.take(8)
	}
	return longest
}

func (r *reader) skipLengths(n int) {
	for range n {
		r.length(r.byte())
	}
}

// skipString skips a string and returns its uncompressed length, or 0 if it is encoded as an integer.
func (r *reader) skipString() (length uint64) {
	switch first := r.byte(); first {
	case int8Bit:
		r.take(1)
	case int16Bit:
		r.take(2)
	case int32Bit:
		r.take(4)
	case lzf:
		_, length = r.compressed()
	default:
		length = r.length(first)
		r.take(length)
	}
	return length
}

// HasFieldTTLs reports whether the entry is a hash with expiring fields.
func (e *Entry) HasFieldTTLs() bool {
	return e.Type == typeHashTTL || e.Type == typeHashTTLListpack || e.Type == typeHashValkey
}

// Exists reports whether the entry represents a value, including one of an unsupported type.
func (e *Entry) Exists() bool { return e.Value != nil || e.Unsupported != "" }

// SetPayload sets the entry's type and value from a DUMP payload. The value may alias payload.
func (e *Entry) SetPayload(payload []byte) {
	if len(payload) <= footerBytes {
		return
	}
	body := payload[:len(payload)-footerBytes]
	valkey := binary.LittleEndian.Uint16(payload[len(body):]) >= firstValkeyVersion
	id, preRelease := releasedType(body[0], valkey)
	if e.Type, e.Value = id, body[1:]; preRelease {
		e.Value = append([]byte(absoluteTimes), e.Value...)
	}
	if id == typeModule && leadingModuleID(e.Value) == cborDocumentID {
		e.convertDocument()
		return
	}
	if kind, ok := moduleKindOf(id, e.Value); ok {
		rest := reader{rest: e.Value}
		rest.number()
		e.Kind, e.MaxStringLen = kind, rest.skipModuleString()
		return
	}
	f, known := layoutOf(id, valkey)
	if e.Kind = f.kind; !known {
		e.Unsupported, e.Value = unsupportedName(id, valkey), nil
		if id == typeModule {
			e.nameUnreadableDocument(leadingModuleID(body[1:]))
		}
		return
	}
	// Measure strings without decompressing them, because decompression fails for oversized strings.
	rest := reader{rest: e.Value}
	e.MaxStringLen = rest.skipElements(id, f)
}

// IsEmpty reports whether the entry is a collection without elements. Old servers wrote such keys, and newer ones skip them.
func (e *Entry) IsEmpty() bool {
	const maxEmptyBytes = 64
	if e.Unsupported != "" || e.Kind == store.String || e.Kind == store.Stream || IsModuleKind(e.Kind) || len(e.Value) > maxEmptyBytes {
		return false
	}
	valid, found := readElements(layouts[e.Type], e.Type, e.Value, func(Element) {})
	return valid && !found
}

// AppendPayload appends the entry's value as a payload for RESTORE.
func (e *Entry) AppendPayload(dst []byte) []byte {
	from := len(dst)
	return End(append(append(dst, e.Type), e.Value...), from)
}
