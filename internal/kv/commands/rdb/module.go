package rdb

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// JSON documents and Bloom filters are module values that consist of one string:
//
//	+------------+----+--------------+--------+-----------+
//	| typeModule | ID | moduleString | string | moduleEnd |
//	+------------+----+--------------+--------+-----------+
//
// The ID is encoded like a length, and holds a name and a version; see moduleName. The string of a document is its text; see
// document.go. The bits of a filter depend on the server's hash function, so ringkv's filters have a module type of their own.
const (
	// DocumentModule is the name of the module type, which TYPE also returns.
	DocumentModule = "ReJSON-RL"
	documentID     = 0x45e25238df912c00 | textEncoding
	bloomID        = 0xae29e092ff9b7c00 | 1 // ringkv-bf

	moduleEnd, moduleString = 0, 5
)

var moduleKinds = map[uint64]store.Kind{documentID: store.Document, bloomID: store.Bloom}

// IsModuleKind reports whether values of a kind are encoded as one string in a module value.
func IsModuleKind(kind store.Kind) bool { return kind == store.Document || kind == store.Bloom }

// AppendDocument appends the type and value of a document whose text is the concatenation of parts.
func AppendDocument(dst []byte, parts [][]byte) []byte {
	return appendModuleValue(append(dst, typeModule), documentID, parts)
}

// AppendBloom appends the type and value of a Bloom filter whose encoding is the concatenation of parts.
func AppendBloom(dst []byte, parts [][]byte) []byte {
	return appendModuleValue(append(dst, typeModule), bloomID, parts)
}

func appendModuleValue(dst []byte, moduleID uint64, parts [][]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	dst = slices.Grow(appendLength(append(appendNumber(dst, moduleID), moduleString), size), size+1+footerBytes)
	for _, part := range parts {
		dst = append(dst, part...)
	}
	return append(dst, moduleEnd)
}

// ReadModuleString returns the string in the payload of a document or a Bloom filter, without validating it. It returns false unless the
// payload has the given kind.
func ReadModuleString(payload []byte, kind store.Kind) (s []byte, ok bool) {
	if found, known := KindOf(payload); !known || found != kind {
		return nil, false
	}
	return readModuleString(payload[1:])
}

// moduleKindOf returns the kind of a value of an RDB type, if it starts like a document or a Bloom filter.
func moduleKindOf(id byte, value []byte) (kind store.Kind, ok bool) {
	if id != typeModule {
		return 0, false
	}
	r := reader{rest: value}
	kind, ok = moduleKinds[r.number()]
	return kind, ok && !r.bad
}

func readModuleString(value []byte) (s []byte, ok bool) {
	r := reader{rest: value, budget: maxDecompressedBytes}
	r.number() // the ID
	if r.number() != moduleString {
		return nil, false
	}
	s = r.string(make([]byte, 0, maxIntDigits))
	return s, r.number() == moduleEnd && !r.bad
}

// readModuleValue reads a document or a Bloom filter, or skips a value of any other module type.
func (f *File) readModuleValue() (*Entry, error) {
	f.retainFrom = f.at()
	id := f.number()
	kind, known := moduleKinds[id]
	if !known && id != cborDocumentID {
		f.retainFrom, f.entry.ModuleName = -1, moduleName(id)
		e, err := f.readUnsupported(typeModule)
		f.entry.nameUnreadableDocument(id)
		return e, err
	}
	f.entry.Kind, f.entry.MaxStringLen = kind, f.skipModuleString()
	e, err := f.endValue(nil)
	if err == nil && id == cborDocumentID {
		e.convertDocument()
	}
	return e, err
}

// skipModuleString skips what follows the ID, and returns the length of the string.
func (r *reader) skipModuleString() (length uint64) {
	isString := r.number() == moduleString
	length = r.skipString()
	r.bad = r.number() != moduleEnd || !isString || r.bad
	return length
}
