// Package document parses, searches and edits JSON documents that are stored as text.
//
// Parse turns JSON into compact text: no whitespace, one spelling of each string, and no duplicate names. Members keep their
// order and numbers their digits. A document therefore takes as much memory as its text, has no pointers, and is read with a copy.
//
// A Search finds the values that a Path matches, and an Edit splices new text into their places. Neither builds a tree. A large
// document is cut into pieces, so that both touch only the pieces that they need; see directory.go.
//
// Every replica applies writes with this package. Its results, limits and cutting rule are therefore part of the log format, and must
// not change without a new batch format. That is also why it uses no JSON or JSONPath library.
package document

import "fmt"

// The limits of documents and searches.
const (
	// MaxBytes limits the compact text of a document.
	MaxBytes = 64 << 20
	// MaxDepth limits the nesting of arrays and objects.
	MaxDepth = 128
	// MaxPathBytes limits the length of a path.
	MaxPathBytes = 64 << 10
	// MaxMatches limits the values that a path matches.
	MaxMatches = 1_000_000
)

// The errors for exceeded limits. They are replies to commands, so their texts must not change.
var (
	ErrTooLarge       = fmt.Errorf("the document would be larger than %d MiB: divide it among several keys", MaxBytes>>20)
	ErrTooDeep        = fmt.Errorf("recursion limit exceeded: arrays and objects can be nested %d levels deep", MaxDepth)
	ErrTooManyMatches = fmt.Errorf("the path matches more than %d values: use a slice or a filter to match fewer", MaxMatches)
	ErrTooMuchWork    = fmt.Errorf("the path would read the document more than %d times: use fewer '..', unions or filters", maxPasses)
)

// SyntaxError describes malformed JSON or a malformed path.
type SyntaxError struct {
	// Input is "JSON" or "path".
	Input   string
	Offset  int
	Problem string
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("invalid %s at offset %d: %s", e.Input, e.Offset, e.Problem)
}
