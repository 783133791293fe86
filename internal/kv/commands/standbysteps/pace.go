package standbysteps

import (
	"encoding/json"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// An Apply step pauses when its entries may bring maxColdBytes into memory. Each argument may need a leaf of about leafBytes.
const maxColdBytes, leafBytes = 4 << 20, 2 << 10

// pace implements command.Spec.Shorten. A few short entries can modify more cold values than fit into memory, and nothing is spilled
// during a step. Replicas differ in what is cold, so the leader decides where the step ends, and logs that as Step.Pause.
func pace(st *store.Store, args [][]byte) (paced [][]byte, invalidates bool) {
	var s Step
	if !st.Tiering.HasCold() || json.Unmarshal(args[1], &s) != nil || s.Op != Apply {
		return args, false
	}
	if s.Pause = pauseOf(st, &s); s.Pause == 0 {
		return args, false
	}
	return [][]byte{args[0], encode(s), args[2]}, false
}

// pauseOf returns the staged entry with which a step reaches maxColdBytes, or 0 if it ends earlier.
func pauseOf(st *store.Store, s *Step) uint64 {
	own, applied := stagedOf(s.Partition), loadState(st, s.Partition).Index
	cold, executed := 0, 0
	for name := range st.BlockNames(own) {
		block, _ := st.Block(name) // the step reports a failure
		for index, payload, rest, ok := NextEntry(block); ok && index <= s.Index; index, payload, rest, ok = NextEntry(rest) {
			if index <= applied {
				continue
			}
			if cold += coldBytes(st, payload); cold >= maxColdBytes {
				return index
			}
		}
		if executed += len(block); executed >= BlockBytes {
			break
		}
	}
	return 0
}

// coldBytes estimates the size of the cold values that a batch needs. It takes every argument for a key, which errs on the safe side.
func coldBytes(st *store.Store, payload []byte) (bytes int) {
	b, err := batch.Decode(payload)
	if err != nil {
		return 0 // it is a piece of a copy, or the step reports it
	}
	b.RequestIDs()
	command.TakeGrowthLimit(&b)
	for args, ok := b.Next(nil); ok; args, ok = b.Next(args) {
		leaves := 0
		for _, arg := range args[1:] {
			switch it, found := st.Head(arg); {
			case it.IsCold():
				bytes += it.Len()
			case found && it.Kind != store.String && st.Tiering.HasColdLeaves():
				leaves = len(args)
			}
		}
		bytes += leaves * leafBytes
	}
	return bytes
}
