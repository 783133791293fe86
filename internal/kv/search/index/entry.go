package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// An entry is all that an index knows of a key: pairs of a column and a term, in the encoding of package wire. The terms of a field are:
//
//	TAG       each tag
//	TEXT      each word but the stop words, with valueBoundary between the strings of an array
//	NUMERIC   each number, as AppendNumber encodes it
//	GEO       the latitude and the longitude of each point, likewise
//	VECTOR    the code of each vector; see package vector
//
// For TAG and TEXT, an entry still has the whole strings. The analyzer divides them when it is sealed.

// These columns precede the fields' columns.
const (
	expiryColumn      = iota // the key's expiry time
	fieldExpiryColumn        // the earliest expiry time of a hash's fields
	failureColumn            // why the value cannot be indexed; the entry then has no fields
	markColumn               // the fields that are missing or empty; see appendMark
	firstFieldColumn
)

func fieldColumn(f *schema.Field) int { return firstFieldColumn + 2*f.Number }

// sortColumn returns the column whose first term gives the order of a document. That is the whole value for a sortable string.
func sortColumn(f *schema.Field) int {
	if f.Type == schema.Numeric {
		return fieldColumn(f)
	}
	return fieldColumn(f) + 1
}

// shapeColumn returns the column that has a term if the terms of a field differ from its stored value. That is markOpaque for an array or
// several matches. Only numeric fields have one, and those for which HasSpelling is true.
func shapeColumn(f *schema.Field) int { return fieldColumn(f) + 1 }

func columnCount(d *schema.Definition) int { return firstFieldColumn + 2*len(d.Fields) }

// fieldOf is the inverse of fieldColumn. It returns nil for the other columns.
func fieldOf(d *schema.Definition, column int) *schema.Field {
	if n := column - firstFieldColumn; n >= 0 && n%2 == 0 {
		return d.Fields[n/2]
	}
	return nil
}

func kindOfColumn(d *schema.Definition, column int) columnKind {
	f := fieldOf(d, column)
	switch {
	case f == nil && column >= firstFieldColumn:
		return forwardColumn
	case f != nil && f.Type == schema.Text:
		return textColumn
	}
	return invertedColumn
}

// HasSortValue reports whether the index holds what Hit.SortValue returns for a field.
func HasSortValue(f *schema.Field) bool { return f.Type == schema.Numeric || f.Sortable }

// The marks.
const (
	markMissing = 'm'
	markEmpty   = 'e'

	// These are in a shapeColumn.
	markOpaque   = 'o'
	markCapitals = 'c'
)

func appendMark(dst []byte, mark byte, f *schema.Field) []byte {
	return binary.BigEndian.AppendUint16(append(dst, mark), uint16(f.Number))
}

const numberBytes = 8

// AppendNumber appends bytes that are in the same order as the numbers. n must not be NaN.
func AppendNumber(dst []byte, n float64) []byte {
	if n < 0 {
		return binary.BigEndian.AppendUint64(dst, ^math.Float64bits(n))
	}
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(n)|1<<63) // which also turns -0 into 0
}

// DecodeNumber reads the result of AppendNumber.
func DecodeNumber(term []byte) float64 {
	bits := binary.BigEndian.Uint64(term)
	if bits>>63 == 0 {
		return math.Float64frombits(^bits)
	}
	return math.Float64frombits(bits &^ (1 << 63))
}

func decodePoint(term []byte) record.Point {
	return record.Point{Latitude: DecodeNumber(term), Longitude: DecodeNumber(term[numberBytes:])}
}

// extractor makes the entries of an index. It is not safe for concurrent use.
type extractor struct {
	definition *schema.Definition
	maxBytes   int // of the entry that is being made

	// These are reused, so that most entries allocate nothing.
	record  record.Record
	entry   wire.Writer
	term    []byte
	shape   []byte // the term of the current field for its shapeColumn, if it needs one
	numbers []float64
}

// maxKeptEntry is the capacity up to which an extractor reuses its buffers.
const maxKeptEntry = 64 << 10

// extract returns the entry of a key, without the hash fields that have expired at now. It is valid until the next call. If it
// would be longer than about maxBytes, fits is false.
func (e *extractor) extract(st *store.Store, key []byte, it store.Item, now int64, maxBytes int) (entry []byte, fits bool) {
	e.entry.Buf, e.maxBytes = e.entry.Buf[:0], maxBytes
	if it.ExpireAt != 0 {
		e.addNumber(expiryColumn, float64(it.ExpireAt))
	}
	if it.Kind == store.Hash && it.NextExpiry() != 0 {
		e.addNumber(fieldExpiryColumn, float64(it.NextExpiry()))
	}
	withoutFields := len(e.entry.Buf)
	e.record.Open(st, key, it, now)
	fits = true
	for _, f := range e.definition.Fields {
		if err := e.addField(f); err != nil {
			fits = !errors.Is(err, record.ErrTooLarge)
			e.entry.Buf = e.entry.Buf[:withoutFields]
			e.add(failureColumn, fmt.Appendf(nil, "field %s: %v", arguments.Shown(f.Name), err))
			break
		}
	}
	e.record = record.Record{} // it would keep parts of the store in memory
	entry = e.entry.Buf
	if cap(entry) > maxKeptEntry {
		*e = extractor{definition: e.definition}
	}
	return entry, fits
}

func (e *extractor) add(column int, term []byte) {
	e.entry.Int(column)
	e.entry.Bytes(term)
}

// addBuilt adds a term that was appended to e.term[:0].
func (e *extractor) addBuilt(column int, term []byte) {
	e.term = term
	e.add(column, term)
}

func (e *extractor) addNumber(column int, n float64) { e.addBuilt(column, AppendNumber(e.term[:0], n)) }

func (e *extractor) isFull() bool { return len(e.entry.Buf) > e.maxBytes }

func (e *extractor) addField(f *schema.Field) (err error) {
	count, isList := 0, false
	e.shape = e.shape[:0]
	if f.Type == schema.Vector {
		err = e.record.EachVector(f, &e.numbers, func(v []float64) {
			count++
			if !f.NoIndex && !e.isFull() {
				e.addBuilt(fieldColumn(f), f.Space.AppendCode(e.term[:0], v))
			}
		})
	} else {
		isList, err = e.record.EachValue(f, e.maxBytes, func(v record.Value) error {
			count++
			return e.addValue(f, v, count == 1)
		})
	}
	if isList && (f.Type == schema.Numeric || HasSpelling(f)) {
		e.shape = append(e.shape[:0], markOpaque)
	}
	if len(e.shape) > 0 {
		e.add(shapeColumn(f), e.shape)
	}
	if count == 0 && f.IndexMissing {
		e.addBuilt(markColumn, appendMark(e.term[:0], markMissing, f))
	}
	if err == nil && e.isFull() {
		return record.ErrTooLarge
	}
	return err
}

func (e *extractor) addValue(f *schema.Field, v record.Value, isFirst bool) error {
	if e.isFull() {
		return record.ErrTooLarge
	}
	if isFirst && f.Sortable && f.Type != schema.Numeric {
		e.addBuilt(sortColumn(f), AppendSortText(e.term[:0], f, v.Text))
	}
	if isFirst && HasSpelling(f) {
		e.spell(f, v.Text)
	}
	switch {
	case f.Type == schema.Numeric:
		e.addNumber(fieldColumn(f), v.Number)
	case f.NoIndex:
	case f.Type == schema.Geo:
		p, err := record.ParsePoint(v.Text)
		if err != nil {
			return err
		}
		e.addBuilt(fieldColumn(f), AppendNumber(AppendNumber(e.term[:0], p.Latitude), p.Longitude))
	default:
		e.add(fieldColumn(f), v.Text)
	}
	return nil
}

// spell sets the shape of a tag field. A JSON boolean is indexed as its text, but an aggregation sees a number.
func (e *extractor) spell(f *schema.Field, value []byte) {
	mayBeBoolean := string(value) == "true" || string(value) == "false"
	if mayBeBoolean && !e.definition.IsOfHashes() {
		e.shape = append(e.shape, markOpaque)
	} else {
		e.shape = appendSpelling(e.shape, f, value)
	}
}

// AppendSortText appends the form in which a string of a field is sorted.
func AppendSortText(dst []byte, f *schema.Field, value []byte) []byte {
	if f.KeepsCase {
		return append(dst, value...)
	}
	return text.AppendFolded(dst, value)
}
