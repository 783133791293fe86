package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Payload is the part of a write's arguments that belongs to one key.
type Payload struct {
	Key   []byte // nil for a command without keys
	Bytes int64
	// Replaces is set if the write may replace or delete what the key holds.
	Replaces bool
}

// Payloads divides the arguments of a write among its keys. Each key gets the arguments up to the next key.
func (c *Call) Payloads() (all []Payload) {
	_, commands, _ := c.Commands()
	for _, each := range commands {
		keys, stores := each.Spec.KeyArgs(each.Args), each.Spec.Flags&DenyOOM != 0
		if len(keys) == 0 && stores {
			all = append(all, Payload{Bytes: int64(batch.CommandSize(each.Args))})
		}
		slices.SortFunc(keys, func(a, b KeyArg) int { return b.Index - a.Index })
		end := len(each.Args)
		for _, k := range keys {
			p := Payload{Key: each.Args[k.Index], Replaces: k.Flags&(KeyUpdate|KeyDelete) != 0}
			if stores {
				p.Bytes = int64(batch.CommandSize(each.Args[k.Index:end]))
			}
			all, end = append(all, p), k.Index
		}
	}
	return all
}

// Net returns the size of the payload, less the data that it may replace and that eviction could not free instead. The caller
// must hold the store's read lock.
func (p Payload) Net(st *store.Store) int64 {
	if p.Replaces {
		policies := st.Evictor.Policies()
		if it, ok := st.Head(p.Key); ok && !policies.Of(p.Key).Allows(it.ExpireAt) {
			return p.Bytes - st.ResidentSizeOf(p.Key, it)
		}
	}
	return p.Bytes
}
