package router

import "github.com/ringkv/ringkv/internal/kv/replication/replica"

// offload makes attempts at a read that is long or has missed, in the background, until one does not miss. Before each attempt it fetches
// the cold values that the last one has missed. done gets the last result of try, and false if a value cannot be read.
func (r *Router) offload(req *replica.Request, try func() bool, done func(answered bool)) {
	attempt := func() {
		answered := try()
		if !answered && req.Call.Missed() {
			r.offload(req, try, done)
			return
		}
		done(answered)
	}
	if !req.Call.Missed() {
		r.rt.Background(attempt)
		return
	}
	loads := req.Call.Loads
	loads.Schedule(r.rt.Background, func() {
		loads.Reserve()
		if err := loads.TryFetch(); err != nil {
			done(false)
			return
		}
		attempt()
	})
}

// readAny serves a read from the local replica, and reports whether it has taken over the call.
func (r *Router) readAny(local *replica.Replica, req *replica.Request) bool {
	switch {
	case local.ReadAny(req):
		r.reply(req)
	case req.Call.Missed() && req.Call.Loads.Err() == nil && !local.State().GivesUp():
		r.offload(req, func() bool { return local.ReadAny(req) }, func(answered bool) {
			if answered {
				r.reply(req)
			} else {
				req.Call.DropLoads()
				r.send(req, notRetried)
			}
		})
	default:
		return false
	}
	return true
}
