package rdb

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// Redis and Valkey store a JSON document as a module value that consists of one string, its text:
//
//	+------------+----+--------------+------+-----------+
//	| typeModule | ID | moduleString | text | moduleEnd |
//	+------------+----+--------------+------+-----------+
//
// The ID is encoded like a length; see moduleName.
const (
	// DocumentModule is the name of the module type, which TYPE also returns.
	DocumentModule  = "ReJSON-RL"
	documentID      = 0x45e25238df912c00 | documentVersion
	documentVersion = 3

	moduleEnd, moduleString = 0, 5
)

// AppendDocument appends the type and value of a document whose text is the concatenation of parts.
func AppendDocument(dst []byte, parts [][]byte) []byte {
	return appendDocumentValue(append(dst, typeModule), parts)
}

func appendDocumentValue(dst []byte, parts [][]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	dst = appendLength(append(appendLength(dst, documentID), moduleString), size)
	for _, part := range parts {
		dst = append(dst, part...)
	}
	return append(dst, moduleEnd)
}

// ReadDocument returns the text in the payload of a document, which need not be valid JSON. It returns false for any other payload.
func ReadDocument(payload []byte) (text []byte, ok bool) {
	if len(payload) == 0 || payload[0] != typeModule {
		return nil, false
	}
	return readDocumentValue(payload[1:])
}

// isDocument reports whether a value of an RDB type starts like a document.
func isDocument(id byte, value []byte) bool {
	r := reader{rest: value}
	return id == typeModule && r.number() == documentID && !r.bad
}

func readDocumentValue(value []byte) (text []byte, ok bool) {
	r := reader{rest: value, budget: maxDecompressedBytes}
	if r.number() != documentID || r.number() != moduleString {
		return nil, false
	}
	text = r.string(make([]byte, 0, maxIntDigits))
	return text, r.number() == moduleEnd && !r.bad
}

// readModuleValue reads a document, or skips a value of any other module type.
func (f *File) readModuleValue() (*Entry, error) {
	f.retainFrom = f.at()
	if id := f.number(); id != documentID {
		f.retainFrom, f.entry.ModuleName = -1, moduleName(id)
		return f.readUnsupported(typeModule)
	}
	f.entry.Kind, f.entry.MaxStringLen = store.Document, f.skipDocument()
	return f.endValue(nil)
}

// skipDocument skips what follows the ID of a document, and returns the length of its text.
func (r *reader) skipDocument() (length uint64) {
	isString := r.number() == moduleString
	length = r.skipString()
	r.bad = r.number() != moduleEnd || !isString || r.bad
	return length
}
