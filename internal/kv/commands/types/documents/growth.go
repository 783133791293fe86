package documents

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A path with several matches multiplies what a write adds. The functions here are the Spec.Multiplies and Spec.Length of such writes.

// pluralPath parses a path if it is valid and can have several matches.
func pluralPath(spelling []byte, work *document.Work) (path document.Path, ok bool) {
	if !mayBePlural(spelling) {
		return path, false // most paths need no parsing
	}
	path, err := work.ParsePath(spelling)
	return path, err == nil && !path.IsSingular()
}

func mayBePlural(spelling []byte) bool {
	return bytes.ContainsAny(spelling, "*,:?") || bytes.Contains(spelling, []byte(".."))
}

// isPlural reports whether a path counts as valid and plural in a batch format.
func isPlural(spelling []byte, format int, paths *document.PathClassifier) bool {
	if format < formats.BoundedWork {
		_, ok := pluralPath(spelling, nil)
		return ok
	}
	return mayBePlural(spelling) && paths.IsPlural(spelling)
}

func pathMultiplies(args [][]byte, format int) bool {
	return isPlural(args[2], format, new(document.PathClassifier))
}

// anyPathMultiplies is for the triples of JSON.MSET.
func anyPathMultiplies(args [][]byte, format int) bool {
	var paths document.PathClassifier
	for ; len(args) > 3; args = args[3:] {
		if isPlural(args[2], format, &paths) {
			return true
		}
	}
	return false
}

// maxNumberBytes is the longest text of a computed number.
const maxNumberBytes = len("-0.00001234567890123456789")

// estimate returns what a write adds beyond its arguments.
type estimate func(e *estimator, st *store.Store, args [][]byte) int64

// length implements Spec.Length. It attributes the growth of all keys to the first.
func (f estimate) length(st *store.Store, args [][]byte) (key []byte, length int64) {
	return command.LengthAfter(st, args, f(&estimator{work: new(document.Work)}, st, args))
}

// legacyLength implements Spec.LegacyLength.
func (f estimate) legacyLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	return command.LengthAfter(st, args, f(&estimator{pairwiseInequality: true}, st, args))
}

var (
	// addsArguments is for a write that can add all its arguments after the path to each match.
	addsArguments estimate = func(e *estimator, st *store.Store, args [][]byte) int64 {
		if len(args) < 4 { // JSON.STRAPPEND without a path
			return 0
		}
		return e.growth(st, args[1], args[2], batch.CommandSize(args[3:]))
	}
	// addsTriples is for JSON.MSET.
	addsTriples estimate = func(e *estimator, st *store.Store, args [][]byte) (sum int64) {
		e.added = map[string]int64{}
		for i := 1; i+2 < len(args); i += 3 {
			growth := e.growth(st, args[i], args[i+1], len(args[i+2]))
			sum += growth
			e.added[string(args[i])] += growth + int64(len(args[i+2]))
		}
		return sum
	}
	addsDigits = addsAtMost(maxNumberBytes)
	addsLetter = addsAtMost(len("false") - len("true"))
)

// addsAtMost is for a write that adds at most that many bytes to each match.
func addsAtMost(each int) estimate {
	return func(e *estimator, st *store.Store, args [][]byte) int64 { return e.growth(st, args[1], args[2], each) }
}

// estimator estimates the growth of the paths of one command.
type estimator struct {
	added              map[string]int64 // by key: the bytes that earlier paths add, in which a later one can find matches
	work               *document.Work   // nil for old log entries, which count steps
	steps              int64
	hasGuessed         bool // a path was evaluated without the changes of earlier ones
	pairwiseInequality bool // see document.Search
}

// growth returns what a write adds beyond its arguments, if it adds that many bytes to each match.
func (e *estimator) growth(st *store.Store, key, spelling []byte, each int) int64 {
	path, ok := pluralPath(spelling, e.work)
	switch {
	case e.work.Err() != nil && e.hasGuessed && mayBePlural(spelling):
		return document.MaxBytes
	case !ok: // which includes that the command will exceed its limit of work too
		return 0
	case e.work == nil && e.steps > maxCommandSteps:
		return document.MaxBytes
	}
	added, isChanged := e.added[string(key)]
	if isChanged {
		path = path.WithoutFilters() // the change can make a filter match anything
		e.hasGuessed = true
	}
	const minMatchBytes = len("0,")
	count := added / int64(minMatchBytes)
	text := textAt(st, key)
	if text != nil {
		text.CountWork(e.work)
		search := document.NewSearch(text)
		search.PairwiseInequality = e.pairwiseInequality
		matches, err := search.Find(path) // a write that fails adds nothing
		if err != nil && isChanged {      // but this one may succeed
			count += document.MaxMatches
		}
		count, e.steps = count+int64(matches.Len()), e.steps+search.Steps()
	}
	return min(max(count-1, 0)*int64(each), document.MaxBytes)
}
