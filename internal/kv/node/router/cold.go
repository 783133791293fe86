package router

import "github.com/ringkv/ringkv/internal/kv/replica"

// retryCold calls try, which makes an attempt at a read, until that does not miss. Before each attempt it fetches the cold values that the
// last one has missed. It returns the last result of try, and false if a value cannot be read.
func retryCold(c *replica.Request, try func() bool) (answered bool) {
	for {
		if l := c.Call.Loads; l.Missed() {
			if l.Reserve(); l.Fetch() != nil {
				return false
			}
		}
		if answered = try(); answered || !c.Call.Missed() {
			return answered
		}
	}
}

// offload runs a read that is long or has missed in the background.
func (r *Router) offload(c *replica.Request, read func()) {
	if c.Call.Missed() {
		c.Call.Loads.Schedule(r.rt.Background, read)
	} else {
		r.rt.Background(read)
	}
}

// readAny serves a read from the local replica, and reports whether it has taken over the call.
func (r *Router) readAny(local *replica.Replica, c *replica.Request) bool {
	switch {
	case local.ReadAny(c):
		r.reply(c)
	case c.Call.Missed() && c.Call.Loads.Err() == nil:
		r.offload(c, func() {
			if retryCold(c, func() bool { return local.ReadAny(c) }) {
				r.reply(c)
			} else {
				c.Call.DropLoads()
				r.send(c, notRetried)
			}
		})
	default:
		return false
	}
	return true
}
