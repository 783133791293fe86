package resp

import "github.com/ringkv/ringkv/internal/kv/commands/notify"

// Broadcast tracking and keyspace notifications name keys that the client never asked for. As with KEYS, a client gets only the
// names that its user may read. Any goroutine may call these methods.

// maySeeKey reports whether the client may see a key's name.
func (c *conn) maySeeKey(database int, key []byte) bool {
	user := c.currentUser()
	return user != nil && user.MayRead(database, key)
}

// hidesChannel reports whether a channel's name contains a key that the client may not see.
func (c *conn) hidesChannel(channel string) bool {
	database, key, ok := notify.KeyOfChannel([]byte(channel))
	return ok && !c.maySeeKey(database, key)
}

// flushBroadcastCache invalidates the client's whole cache after a change to users, because it may have cached keys
// whose invalidations are now hidden from it.
func (c *conn) flushBroadcastCache() {
	t, user := c.sharedTracking.Load(), c.currentUser()
	if t != nil && t.broadcast && user != nil && !user.Unrestricted() {
		t.invalidate(nil)
	}
}
