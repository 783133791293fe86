package router

import "github.com/ringkv/ringkv/internal/kv/replication/replica"

// retryCold calls try, which makes an attempt at a read, until that does not miss. Before each attempt it fetches the cold values that the
// last one has missed. It returns the last result of try, and false if a value cannot be read.
func retryCold(req *replica.Request, try func() bool) (answered bool) {
	for {
		if l := req.Call.Loads; l.Missed() {
			if l.Reserve(); l.Fetch() != nil {
				return false
			}
		}
		if answered = try(); answered || !req.Call.Missed() {
			return answered
		}
	}
}

// offload runs a read that is long or has missed in the background.
func (r *Router) offload(req *replica.Request, read func()) {
	if req.Call.Missed() {
		req.Call.Loads.Schedule(r.rt.Background, read)
	} else {
		r.rt.Background(read)
	}
}

// readAny serves a read from the local replica, and reports whether it has taken over the call.
func (r *Router) readAny(local *replica.Replica, req *replica.Request) bool {
	switch {
	case local.ReadAny(req):
		r.reply(req)
	case req.Call.Missed() && req.Call.Loads.Err() == nil:
		r.offload(req, func() {
			if retryCold(req, func() bool { return local.ReadAny(req) }) {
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
