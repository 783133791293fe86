package keys

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// CountKeysInSlot implements CLUSTER COUNTKEYSINSLOT slot.
func CountKeysInSlot(c *command.Context, args [][]byte, r *command.Reply) {
	slot, ok := command.SlotArg(args[2], r)
	if !ok {
		return
	}
	n := int64(0)
	eachInSlot(c, slot, func([]byte) bool { n++; return true })
	r.Int(n)
}

// GetKeysInSlot implements CLUSTER GETKEYSINSLOT slot count.
func GetKeysInSlot(c *command.Context, args [][]byte, r *command.Reply) {
	slot, ok := command.SlotArg(args[2], r)
	if !ok {
		return
	}
	limit, ok := command.IntArg(args[3], r)
	if !ok {
		return
	}
	if limit < 0 {
		r.Error("ERR Invalid slot or number of keys")
		return
	}
	found := int64(0)
	keys := command.Reply{Buf: c.Scratch()}
	if limit > 0 {
		eachInSlot(c, slot, func(key []byte) bool {
			keys.Bulk(key)
			found++
			return found < limit
		})
	}
	c.KeepScratch(keys.Buf)
	r.Array(int(found))
	r.Buf = append(r.Buf, keys.Buf...)
}

// eachInSlot calls fn for each key of database 0 in a slot, until fn returns false. A key group counts towards the slot that stores it.
// It scans the entire partition, which is acceptable for debugging commands.
func eachInSlot(c *command.Context, slot uint16, fn func(key []byte) bool) {
	stopped := false
	each := func(key []byte, it store.Item) bool {
		database, name := ring.ParseStoredKey(key)
		if !ring.IsGrouped(key) {
			key = name
		}
		stopped = !it.Expired(c.Now) && database == 0 && ring.Slot(key) == slot && !fn(name)
		return !stopped
	}
	for next := c.Store.Scan(0, 1000, each); next != 0 && !stopped; {
		next = c.Store.Scan(next, 1000, each)
	}
}
