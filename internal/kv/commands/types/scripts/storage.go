package scripts

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A partition stores scripts by digest. Scripts from SCRIPT LOAD stay until SCRIPT FLUSH. Scripts from EVAL are
// prefixed with an 8-byte sequence number, and the older half is evicted when a limit is reached. These limits are part
// of the replicated state machine, because all replicas must evict the same scripts.
const (
	maxEvalScripts = 500
	maxEvalBytes   = 4 << 20
	seqBytes       = 8

	// maxLoadedBytes limits the total size of scripts stored by SCRIPT LOAD.
	maxLoadedBytes = 64 << 20
)

// emptyScript represents the empty script, because an empty text argument means that the source was omitted.
var emptyScript = []byte(" ")

func lower(digest []byte) []byte { return bytes.ToLower(digest) }

// findScript returns the source of a stored script, or nil.
func findScript(st *store.Store, digest string) []byte {
	if digest == "" {
		return nil
	}
	if text := st.Metadata(store.Scripts, digest); text != nil {
		return text
	}
	if kept := st.Metadata(store.EvalScripts, digest); kept != nil {
		return kept[seqBytes:]
	}
	return nil
}

// cacheEvalScript stores a script sent with EVAL. In a transaction the digest is empty and the script is not stored, so
// the log carries its source every time.
func cacheEvalScript(st *store.Store, digest, text []byte) {
	if len(digest) == 0 || len(text) > maxEvalBytes/4 || findScript(st, string(digest)) != nil {
		return
	}
	number, size := readCounters(st, store.EvalScripts)
	if st.MetadataCount(store.EvalScripts) > maxEvalScripts || size+uint64(len(text)) > maxEvalBytes {
		size = evictOlderHalf(st)
	}
	number++
	st.PutMetadata(store.EvalScripts, string(digest), append(binary.LittleEndian.AppendUint64(nil, number), text...))
	writeCounters(st, store.EvalScripts, number, size+uint64(len(text)))
}

// evictOlderHalf deletes the older half of the EVAL scripts and returns the total size of the rest.
func evictOlderHalf(st *store.Store) (size uint64) {
	type kept struct {
		digest         string
		number, length uint64
	}
	var all []kept
	for digest, text := range st.AllMetadata(store.EvalScripts) {
		if digest != "" {
			all = append(all, kept{digest, binary.LittleEndian.Uint64(text), uint64(len(text) - seqBytes)})
		}
	}
	slices.SortFunc(all, func(a, b kept) int { return cmp.Compare(a.number, b.number) })
	for i, k := range all {
		if i < (len(all)+1)/2 {
			st.PutMetadata(store.EvalScripts, k.digest, nil)
		} else {
			size += k.length
		}
	}
	return size
}

// readCounters returns a namespace's last sequence number and total size, which are stored in the entry with the empty
// name.
func readCounters(st *store.Store, ns store.Namespace) (number, size uint64) {
	if b := st.Metadata(ns, ""); b != nil {
		return binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[seqBytes:])
	}
	return 0, 0
}

func writeCounters(st *store.Store, ns store.Namespace, number, size uint64) {
	st.PutMetadata(ns, "", binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, number), size))
}

// loadIn returns a SCRIPT LOAD handler that compiles scripts in dialect d.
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
		text = emptyScript
	}
	if c.Store.Metadata(store.Scripts, string(digest)) == nil {
		number, size := readCounters(c.Store, store.Scripts)
		if size += uint64(len(text)); size > maxLoadedBytes {
			r.Error(fmt.Sprintf("ERR loaded scripts would exceed %d MiB: run SCRIPT FLUSH, or use EVAL", maxLoadedBytes>>20))
			return
		}
		c.Store.PutMetadata(store.Scripts, string(digest), text)
		writeCounters(c.Store, store.Scripts, number+1, size)
	}
	r.Bulk(digest)
}

// SCRIPT FLUSH [ASYNC | SYNC]
func flush(c *command.Context, args [][]byte, r *command.Reply) {
	if !isValidFlush(args) {
		r.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		return
	}
	for _, ns := range []store.Namespace{store.Scripts, store.EvalScripts} {
		clearNamespace(c.Store, ns)
	}
	r.OK()
}

func isValidFlush(args [][]byte) bool {
	return len(args) == 2 || len(args) == 3 && (command.Is(args[2], "SYNC") || command.Is(args[2], "ASYNC"))
}

func clearNamespace(st *store.Store, ns store.Namespace) {
	for name := range st.AllMetadata(ns) {
		st.PutMetadata(ns, name, nil)
	}
}

// SCRIPT EXISTS sha1 [sha1 ...]. An empty digest stands for a script in the server's cache; see SourceCache.MaskCached.
func exists(c *command.Context, args [][]byte, r *command.Reply) {
	r.Array(len(args) - 2)
	for _, digest := range args[2:] {
		if len(digest) == 0 || c.Store.Metadata(store.Scripts, string(lower(digest))) != nil {
			r.Int(1)
		} else {
			r.Int(0)
		}
	}
}

// SCRIPT SHOW sha1
func show(c *command.Context, args [][]byte, r *command.Reply) {
	text := findScript(c.Store, string(lower(args[2])))
	if text == nil {
		r.Error(noScript)
		return
	}
	r.Bulk(text)
}
