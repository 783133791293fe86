package scripts

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/lua"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A partition keeps on its shelves the scripts that were loaded, by digest, until SCRIPT FLUSH; and the newest of
// those that EVAL has brought, with a number before the text, 8 bytes, by which it drops the older half
// when they are too many. This is part of the state's meaning: replicas must drop the same scripts.
const (
	maxEvaluated      = 500
	maxEvaluatedBytes = 4 << 20
	numberBytes       = 8

	// maxLoadedBytes bounds the scripts that are loaded.
	maxLoadedBytes = 64 << 20
)

// empty stands for an empty script, where an empty text says something else.
var empty = []byte(" ")

func lower(digest []byte) []byte { return bytes.ToLower(digest) }

// find returns the text of a script that the partition has, or nil.
func find(st *store.Store, digest string) []byte {
	if digest == "" {
		return nil
	}
	if text := st.Document(store.Scripts, digest); text != nil {
		return text
	}
	if kept := st.Document(store.Evaluated, digest); kept != nil {
		return kept[numberBytes:]
	}
	return nil
}

// keep keeps a script that EVAL has brought. Inside of a transaction it has no name, and is not kept: the
// log has its text each time.
func keep(st *store.Store, digest, text []byte) {
	if len(digest) == 0 || len(text) > maxEvaluatedBytes/4 || find(st, string(digest)) != nil {
		return
	}
	number, size := tally(st, store.Evaluated)
	if st.Documents(store.Evaluated) > maxEvaluated || size+uint64(len(text)) > maxEvaluatedBytes {
		size = dropOlder(st)
	}
	number++
	st.PutDocument(store.Evaluated, string(digest), append(binary.LittleEndian.AppendUint64(nil, number), text...))
	setTally(st, store.Evaluated, number, size+uint64(len(text)))
}

// dropOlder drops the older half of the scripts that EVAL has brought, and returns how many bytes the others have.
func dropOlder(st *store.Store) (size uint64) {
	type kept struct {
		digest         string
		number, length uint64
	}
	var all []kept
	for digest, text := range st.EachDocument(store.Evaluated) {
		if digest != "" {
			all = append(all, kept{digest, binary.LittleEndian.Uint64(text), uint64(len(text) - numberBytes)})
		}
	}
	slices.SortFunc(all, func(a, b kept) int { return cmp.Compare(a.number, b.number) })
	for i, k := range all {
		if i < (len(all)+1)/2 {
			st.PutDocument(store.Evaluated, k.digest, nil)
		} else {
			size += k.length
		}
	}
	return size
}

// tally returns the last number, and the bytes, that a shelf's document without a name has.
func tally(st *store.Store, shelf store.Shelf) (number, size uint64) {
	if b := st.Document(shelf, ""); b != nil {
		return binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[numberBytes:])
	}
	return 0, 0
}

func setTally(st *store.Store, shelf store.Shelf, number, size uint64) {
	st.PutDocument(shelf, "", binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, number), size))
}

// loadIn returns SCRIPT LOAD for a dialect, which decides whether the script compiles.
func loadIn(d lua.Dialect) func(*command.Context, [][]byte, *command.Reply) {
	return func(c *command.Context, args [][]byte, r *command.Reply) { load(c, d, args[2], r) }
}

func load(c *command.Context, d lua.Dialect, text []byte, r *command.Reply) {
	digest := Digest(text)
	if _, err := programs.script(d, text); err != nil {
		r.Error(err.Error())
		return
	}
	if len(text) == 0 {
		text = empty
	}
	if c.Store.Document(store.Scripts, string(digest)) == nil {
		number, size := tally(c.Store, store.Scripts)
		if size += uint64(len(text)); size > maxLoadedBytes {
			r.Error(fmt.Sprintf("ERR more than %d MiB of scripts would be loaded: SCRIPT FLUSH unloads them, and EVAL needs no loading", maxLoadedBytes>>20))
			return
		}
		c.Store.PutDocument(store.Scripts, string(digest), text)
		setTally(c.Store, store.Scripts, number+1, size)
	}
	r.Bulk(digest)
}

// SCRIPT FLUSH [ASYNC | SYNC]
func flush(c *command.Context, args [][]byte, r *command.Reply) {
	if !flushes(args) {
		r.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		return
	}
	for _, shelf := range []store.Shelf{store.Scripts, store.Evaluated} {
		clearShelf(c.Store, shelf)
	}
	r.OK()
}

func flushes(args [][]byte) bool {
	return len(args) == 2 || len(args) == 3 && (command.Is(args[2], "SYNC") || command.Is(args[2], "ASYNC"))
}

func clearShelf(st *store.Store, shelf store.Shelf) {
	for name := range st.EachDocument(shelf) {
		st.PutDocument(shelf, name, nil)
	}
}

// SCRIPT EXISTS sha1 [sha1 ...]. The server has taken out those that it knows itself: see Texts.Known.
func exists(c *command.Context, args [][]byte, r *command.Reply) {
	r.Array(len(args) - 2)
	for _, digest := range args[2:] {
		if len(digest) == 0 || c.Store.Document(store.Scripts, string(lower(digest))) != nil {
			r.Int(1)
		} else {
			r.Int(0)
		}
	}
}

// SCRIPT SHOW sha1
func show(c *command.Context, args [][]byte, r *command.Reply) {
	text := find(c.Store, string(lower(args[2])))
	if text == nil {
		r.Error(noScript)
		return
	}
	r.Bulk(text)
}
