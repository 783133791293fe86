package valuetype

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// restoreCollection implements Type.Restore for a collection. load stores the elements of the payload, which is valid, and
// reports whether any of them has not expired.
func restoreCollection(c *command.Context, key, payload []byte, expireAt int64, load func() bool) bool {
	if !rdb.Read(payload, func(rdb.Element) {}) {
		return false
	}
	switch {
	case hasPassed(c, expireAt) || !load():
		c.Store.Delete(key)
	case expireAt != 0:
		c.Store.SetExpiry(key, expireAt)
	}
	return true
}

func hasPassed(c *command.Context, expireAt int64) bool { return expireAt != 0 && expireAt <= c.Now }
