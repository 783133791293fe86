package documents

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// openBytes is the memory of an open document.
	openBytes = 400
	// matchBytes is the memory for a match, its splice and its result.
	matchBytes = 16
	// textCopies is how often the edited text is in memory besides the old text: before it is cut, and in the store.
	textCopies = 2
	// touchedBytes is about the text that is rewritten for one splice, and minMemberBytes the text of a patch that can cause one.
	touchedBytes, minMemberBytes = 8 << 10, 6
	// cheapBytes is the size of a document up to which a write needs no estimate, unless it returns values.
	cheapBytes = 256 << 10
)

// editing describes a write for the estimate of its cost.
type editing struct {
	merges bool // its third argument is a patch
	pops   bool // it replies with parts of its matches
}

// cost implements Spec.Cost for a write with the arguments key [path ...].
func (e editing) cost(st *store.Store, args [][]byte) command.Cost {
	patch := 0
	if e.merges {
		patch = len(args[3])
	}
	return e.costOfPath(st, args[1], optionalPath(args, 2), patch, new(document.Work))
}

// textAt returns the document at a key, or nil.
func textAt(st *store.Store, key []byte) *document.Text {
	it, _ := st.Get(key)
	if !it.Exists() || it.Kind != store.Document {
		return nil
	}
	d := keyspace.OpenDocument(st, key, it)
	return d.Text()
}

func (e editing) costOfPath(st *store.Store, key, spelling []byte, patch int, work *document.Work) command.Cost {
	text, isPlural := textAt(st, key), mayBePlural(spelling)
	if text == nil {
		return command.Cost{}
	}
	memoryFor := func(matches int) int64 {
		_ = work.Add(text.Len() / touchedBytes) // for the directory; the caller checks the limit
		splices := int64(matches) * int64(1+patch/minMemberBytes)
		touched := min(int64(text.Len()), splices*int64(max(touchedBytes, text.LongestPiece())))
		return int64(matches)*matchBytes + textCopies*touched
	}
	switch {
	case text.Len() <= cheapBytes && (!e.pops || !isPlural):
		return command.Cost{}
	case !isPlural && !e.pops:
		return command.Cost{Memory: memoryFor(1)}
	}
	path, err := work.ParsePath(spelling)
	var matches document.Matches
	if err == nil {
		text.CountWork(work)
		matches, err = document.NewSearch(text).Find(path)
	}
	if errors.Is(err, document.ErrCommandTooLong) {
		return command.Cost{Refusal: "ERR " + err.Error()}
	}
	cost := command.Cost{Memory: memoryFor(matches.Len())}
	if e.pops {
		cost.Memory += textCopies * min(poppedBytes(&matches), command.MaxReplyBytes)
	}
	return cost
}

// poppedBytes estimates the reply to JSON.ARRPOP, from the average element of each array.
func poppedBytes(matches *document.Matches) (sum int64) {
	for v := range matches.All() {
		if v.Type() == document.Array && sum <= command.MaxReplyBytes {
			sum += int64(v.Size() / max(v.Len(), 1))
		}
	}
	return sum
}

// subtreeCost is for JSON.SET and JSON.DEL, which read nothing of a document that they replace or delete as a whole.
func subtreeCost(st *store.Store, args [][]byte) command.Cost {
	if isRoot(optionalPath(args, 2)) {
		return command.Cost{}
	}
	return editing{}.cost(st, args)
}

// triplesCost is for JSON.MSET. Its paths see the changes of the earlier ones, so only the first is certain to take too long.
func triplesCost(st *store.Store, args [][]byte) (total command.Cost) {
	var work document.Work
	var most, touched, stored int64
	seen := map[string]bool{}
	for i := 1; i+2 < len(args) && work.Err() == nil; i += 3 {
		if isRoot(args[i+1]) {
			continue
		}
		cost := editing{}.costOfPath(st, args[i], args[i+1], 0, &work)
		if cost.Refusal != "" && i == 1 {
			return cost
		}
		if cost.Memory > 0 && !seen[string(args[i])] {
			seen[string(args[i])] = true
			stored += int64(textAt(st, args[i]).Len())
		}
		most = max(most, cost.Memory)
		touched += min(cost.Memory, touchedBytes/2) // the old pieces are kept for a rollback
	}
	return command.Cost{Memory: most + min(touched, stored)}
}
