package rdb

import (
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The version in the module ID of a document is its encoding. Redis writes text up to 8.6, and CBOR since 8.8, which still reads text.
//
// An Entry and ConvertPayload convert CBOR to text, which is all that the other functions know. A script's RESTORE converts when it is
// applied, so a change of the resulting text needs a new batch format.
const (
	textEncoding, cborEncoding = 3, 4
	encodingMask               = 1<<10 - 1
	cborDocumentID             = documentID&^encodingMask | cborEncoding
)

// EncodingAdvice says how to get at documents whose encoding cannot be read.
const EncodingAdvice = "ringkv reads the JSON encodings 3 and 4. If it is older, load the data into Redis 8 and save it again. " +
	"If it is newer, upgrade ringkv, or copy the documents with JSON.GET and JSON.SET"

// UnreadableDocument is the value of Entry.Unsupported for a document in another encoding. It is not module data, so that whoever skips
// that does not lose documents.
const UnreadableDocument = "json"

// ConvertPayload returns a payload that RESTORE can apply in place of one with a document in CBOR. It returns nil for other payloads,
// including those with a wrong checksum, and an error for a document that it cannot convert.
func ConvertPayload(payload []byte) ([]byte, error) {
	if len(payload) <= footerBytes || payload[0] != typeModule {
		return nil, nil
	}
	value := payload[1 : len(payload)-footerBytes]
	id := leadingModuleID(value)
	if id == documentID || !isDocumentID(id) || !VerifyChecksum(payload) {
		return nil, nil
	}
	if id != cborDocumentID {
		return nil, fmt.Errorf("the document has encoding %d: %s", id&encodingMask, EncodingAdvice)
	}
	text, err := readCBORDocument(value)
	if err != nil {
		return nil, err
	}
	return End(AppendDocument(nil, [][]byte{text}), 0), nil
}

// leadingModuleID returns the ID at the start of a module value, or 0 if that is malformed.
func leadingModuleID(value []byte) uint64 {
	r := reader{rest: value}
	return r.number()
}

func isDocumentID(id uint64) bool { return id&^encodingMask == documentID&^encodingMask }

func readCBORDocument(value []byte) (text []byte, err error) {
	r := reader{rest: value}
	r.number() // the ID
	if r.skipModuleString() > document.MaxBytes {
		return nil, document.ErrTooLarge
	}
	encoded, ok := readModuleString(value)
	if !ok {
		return nil, errMalformedDocument
	}
	return jsonFromCBOR(encoded)
}

// convertDocument replaces the entry's value, which is a document in CBOR, with its text. If that fails, the value stays one that
// ReadValue refuses, and MaxStringLen tells whether it was too large.
func (e *Entry) convertDocument() {
	text, err := readCBORDocument(e.Value)
	e.Kind, e.MaxStringLen = store.Document, uint64(len(text))
	switch {
	case err == nil:
		e.Value = appendModuleValue(nil, documentID, [][]byte{text})
	case errors.Is(err, document.ErrTooLarge):
		e.MaxStringLen = document.MaxBytes + 1
	}
}

// nameUnreadableDocument corrects the description of an unsupported module value with the given ID, if that is a document.
func (e *Entry) nameUnreadableDocument(id uint64) {
	if isDocumentID(id) {
		e.Unsupported, e.ModuleName = UnreadableDocument, fmt.Sprint("encoding ", id&encodingMask)
	}
}
