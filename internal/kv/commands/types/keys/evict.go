package keys

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	evictName     = "ringkv.evict"
	firstVictimAt = 5
)

// EvictArgs returns the command that evicts victims, which were chosen while the state had the stored settings.
func EvictArgs(stored eviction.Settings, v *store.Victims) [][]byte {
	var versions []byte
	for _, version := range v.Versions {
		versions = binary.AppendUvarint(versions, version)
	}
	return append([][]byte{[]byte(evictName), []byte(stored.Policy), []byte(stored.Databases), v.Hints, versions}, v.Keys...)
}

// RINGKV.EVICT policy database-policies hints versions [key ...]
//
// Other entries may be applied between the leader's choice and this command. So it evicts nothing if a client has changed the
// policies since, and skips each key that has been written or locked.
func evict(c *command.Context, args [][]byte, r *command.Reply) {
	c.Store.Evictor.ApplyHints(args[3])
	if c.Store.EvictionSettings() != (eviction.Settings{Policy: string(args[1]), Databases: string(args[2])}) {
		r.Int(0)
		return
	}
	n, versions := int64(0), args[4]
	for _, key := range args[firstVictimAt:] {
		version, size := binary.Uvarint(versions)
		versions = versions[max(size, 0):]
		switch it, found := c.Store.Head(key); {
		case !found, it.Version != version, command.IsLocked(c.Store, key, nil):
		case it.Expired(c.Now):
			c.Store.Expire(key)
		default:
			c.Store.Evict(key)
			n++
		}
	}
	r.Int(n)
}
