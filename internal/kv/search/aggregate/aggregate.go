// Package aggregate runs the pipeline of FT.AGGREGATE. It does no I/O, and knows nothing of indexes or the store.
//
// Every node parses the same arguments into a Plan. Each partition adds its matching documents to a Partial. The
// coordinating node merges the encoded Partials and finishes the pipeline.
//
// The result does not depend on how the documents are divided among Partials, or on the order of adding and merging:
//
//   - Documents are ordered by rank, then by key. Each key must be added only once.
//   - GROUPBY orders its groups by their properties, and TOLIST its elements by value.
//   - SORTBY and FIRST_VALUE break ties by the order of their input.
//   - Numbers sort before strings. Missing values and nulls sort last in both directions.
//   - SUM and AVG add exactly, and round the sum once.
//
// Whether an expression fails is just as independent. If rows fail for different reasons, any of them may be reported.
// Processors of different architectures may disagree on the last bit of exp, log, log2, ^ and geodistance.
package aggregate

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate/expression"
)

// The limits of a pipeline. Package expression has more.
const (
	// MaxSteps is the number of steps. A GROUPBY and its reducers are one step.
	MaxSteps = 128
	// MaxProperties is the number of properties that LOAD, GROUPBY, REDUCE and SORTBY name in total, and also the number that a row has.
	MaxProperties = 1024
	// MaxGroupsPerRow is the number of groups that one row can join, if it is grouped by lists.
	MaxGroupsPerRow = 10_000
	// MaxBytesPerRow is what such a row can add to those groups in total.
	MaxBytesPerRow = 64 << 20
)

// ErrTooLarge is returned by Partial.Finish if the rows exceed the memory that it may use.
var ErrTooLarge = errors.New("the aggregation needs too much memory; narrow the query, load fewer fields, or add a LIMIT")

// Value is a property of a row. The zero Value is missing.
type Value = expression.Value

// Kind is the type of a Value.
type Kind = expression.Kind

// The kinds of value. A Result has no missing values.
const (
	KindMissing = expression.KindMissing
	KindNull    = expression.KindNull
	KindNumber  = expression.KindNumber
	KindString  = expression.KindString
	KindList    = expression.KindList
)

// Null returns the null value.
func Null() Value { return expression.Null() }

// Number returns a number.
func Number(x float64) Value { return expression.Number(x) }

// String returns a string. It does not copy bytes, so they must not change until Partial.Add has returned.
func String[T string | []byte](text T) Value { return expression.String(text) }

// List returns a list, without copying the elements. They must not be lists themselves.
func List(elements []Value) Value { return expression.List(elements) }

// Field is a named value.
type Field struct {
	Name  string
	Value Value
}

// Input is a value that the caller supplies for each document.
type Input struct {
	// Name is an attribute of the schema, a hash field, a JSON path, "__key" or a computed name. It has no leading @.
	Name string
	// IsSortValue asks for the value by which the index sorts an attribute, instead of what the document has.
	IsSortValue bool
	Values      Values
}

// Values selects among the values of an Input that has several.
type Values uint8

// The selections. The caller supplies a list for all but OneValue, unless there is exactly one value.
const (
	OneValue Values = iota
	AllValues
	DistinctValues
)

// Row is a matching document.
type Row struct {
	Key []byte
	// Rank orders the documents, lowest first: for example a distance, or a negated score.
	Rank float64
	// Values is parallel to Plan.Inputs.
	Values []Value
	// All is the whole document. It is read only if Plan.LoadsAll.
	All []Field
	// Others is the number of further documents with the same Values that the row stands for. It must be 0 unless Plan.OnlyCounts.
	Others int64
}

// Result is the output of a pipeline.
type Result struct {
	// Total is the number of rows that the last GROUPBY or FILTER produced, or else the number of documents.
	// A later LIMIT or MAX does not reduce it.
	Total int64
	Rows  [][]Field
}
