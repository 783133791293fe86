package documents

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A path with several matches multiplies what a write adds. The functions here are the Spec.Length of such writes.

// maxNumberBytes is the longest text of a computed number.
const maxNumberBytes = len("-0.00001234567890123456789")

// lengthWithArguments is for a write that can add all its arguments after the path to each match.
func lengthWithArguments(st *store.Store, args [][]byte) (key []byte, length int64) {
	if len(args) < 4 { // JSON.STRAPPEND without a path
		return args[1], 0
	}
	return lengthAfter(st, args, growth(st, args[1], args[2], command.CommandSize(args[3:])))
}

// lengthWithNumbers is for a write that replaces each match with a number.
func lengthWithNumbers(st *store.Store, args [][]byte) (key []byte, length int64) {
	return lengthAfter(st, args, growth(st, args[1], args[2], maxNumberBytes))
}

// lengthWithTriples attributes the growth of all keys of JSON.MSET to the first.
func lengthWithTriples(st *store.Store, args [][]byte) (key []byte, length int64) {
	var sum int64
	for i := 1; i+2 < len(args); i += 3 {
		sum += growth(st, args[i], args[i+1], len(args[i+2]))
	}
	return lengthAfter(st, args, sum)
}

// lengthAfter returns the length from which Spec.Growth derives the given growth.
func lengthAfter(st *store.Store, args [][]byte, growth int64) (key []byte, length int64) {
	if growth == 0 {
		return args[1], 0
	}
	return args[1], command.ValueLength(st, args[1]) + int64(command.CommandSize(args)) + growth
}

// growth returns what a write adds beyond its arguments, if it adds that many bytes to each match.
func growth(st *store.Store, key, spelling []byte, each int) int64 {
	path, err := document.ParsePath(spelling)
	if err != nil || path.IsSingular() {
		return 0
	}
	it, _ := st.Get(key)
	if !it.Exists() || it.Kind != store.Document {
		return 0
	}
	d := keyspace.OpenDocument(st, key, it)
	matches, _ := document.NewSearch(d.Text()).Find(path) // a write that fails adds nothing
	return min(int64(max(len(matches)-1, 0))*int64(each), document.MaxBytes)
}
