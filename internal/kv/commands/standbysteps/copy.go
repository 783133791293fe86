package standbysteps

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A new copy of the primary is staged and executed like its log, as entries that the manager makes up. Their indexes are above those
// of any log. An entry is a batch, or pieceMarker and a piece for store.Store.Reload.

// pieceMarker is not a batch format.
const pieceMarker = 0

// CopyIndex returns the index that precedes the entries of a copy. A copy that replaces an unfinished one has the next number.
func CopyIndex(number uint64) uint64 { return 1<<62 + number<<32 }

func isPiece(index uint64, entry []byte) bool {
	return index > CopyIndex(0) && len(entry) > 0 && entry[0] == pieceMarker
}

// PieceEntry returns the entry that applies a piece.
func PieceEntry(piece []byte) []byte { return append([]byte{pieceMarker}, piece...) }

// ClearEntry returns the entry that empties a partition.
func ClearEntry() []byte { return PieceEntry(store.ClearPiece()) }

// TimeEntry returns an entry that only sets a partition's time to now, in Unix milliseconds. It is a reset, because the log that the
// copy replaces may have had one.
func TimeEntry(now int64) []byte {
	return batch.AppendCommand(emptyBatch(now), command.ResetTime(now))
}

func emptyBatch(now int64) []byte {
	payload := batch.AppendHeader(nil, 0, 0, now)
	batch.SetFormat(payload, formats.Minimum)
	return payload
}

// SplitEntry returns the entry that splits a partition.
func SplitEntry(s command.SplitRequest) []byte {
	return batch.AppendCommand(emptyBatch(0), command.Split(s))
}

// FreezeEntry returns the last entry of a child that is merged.
func FreezeEntry(merge Reshape) []byte { return mergeEntry(command.MergeFreeze, merge) }

// AbsorbEntries returns the entries with which an empty parent takes over the slots of a child.
func AbsorbEntries(merge Reshape, slots ring.Range) [][]byte {
	return [][]byte{PieceEntry(store.ChildPiece(merge.Child, slots, merge.Merge)), mergeEntry(command.MergeAbsorb, merge)}
}

func mergeEntry(step command.MergeStep, r Reshape) []byte {
	return batch.AppendCommand(emptyBatch(0), command.MergeRequest{Step: step, Number: r.Merge, Child: r.Child}.Args())
}
