package replica

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

// A script that exceeds the command.GrowthLimit of its entry is deferred and proposed again. The later writes of its pipeline
// must not overtake it. In the same entry, they are marked as dependents and deferred with it. Otherwise they are not proposed
// until the script's entry has been applied. Writes that are not pipelined never wait. Here, "script" stands for any call for
// which command.Spec.IsDeferrable holds.

// Source is where a write came from: a client of this node, or any client of a peer.
type Source struct {
	client *command.Client
	peer   cluster.NodeID
}

// Source returns the request's source. The ordered writes of one source must stay in order.
func (r *Request) Source() Source {
	if r.Wait != nil { // a peer's other writes need not stay behind its blocking command
		return Source{client: r.Call.Client}
	}
	return Source{r.Call.Client, r.Peer}
}

// sources is the set of sources that have a script in a batch.
type sources map[Source]struct{}

// precedes reports whether req must stay behind a script from the same source.
func (s sources) precedes(req *Request) bool {
	if !req.Call.Ordered {
		return false
	}
	_, found := s[req.Source()]
	return found
}

// with adds the source of req if req may be deferred.
func (s sources) with(req *Request) sources {
	if !req.Call.Spec.IsDeferrable(req.Call.Args) {
		return s
	}
	if s == nil {
		s = sources{}
	}
	s[req.Source()] = struct{}{}
	return s
}

// holdBehindScripts requeues the writes from the first one that must wait for a script's entry, and returns the others.
func (ps *proposals) holdBehindScripts(writes []*Request, q *queue) []*Request {
	end := len(writes)
	for _, p := range ps.pending {
		if len(p.scripts) > 0 {
			if i := slices.IndexFunc(writes[:end], p.scripts.precedes); i >= 0 {
				end = i
			}
		}
	}
	// A blocking command cannot be a dependent, because the waiters own it once it is proposed.
	if slices.ContainsFunc(writes[:end], func(req *Request) bool { return req.Wait != nil && req.Call.Ordered }) {
		var earlier sources
		for i, req := range writes[:end] {
			if req.Wait != nil && earlier.precedes(req) {
				end = i
				break
			}
			earlier = earlier.with(req)
		}
	}
	if end < len(writes) {
		q.putBack(slices.Clone(writes[end:]))
	}
	return writes[:end]
}

// markDependents completes the growth limit of a batch, if it has one, and returns the sources of its scripts.
func (g *gateState) markDependents(calls []*Request) (scripts sources) {
	if g.growth.Bytes == 0 {
		return nil
	}
	for i, req := range calls {
		if req.Wait == nil && scripts.precedes(req) {
			g.growth.AddDependent(i)
		} else {
			scripts = scripts.with(req)
		}
	}
	return scripts
}

// requeueDeferred moves the deferred requests of an applied entry from calls to the front of the queue.
func (r *Replica) requeueDeferred(calls []*Request, deferred []state.Deferred) {
	var again []*Request
	for _, d := range deferred {
		if d.Index < len(calls) && calls[d.Index] != nil {
			req := calls[d.Index]
			if d.Exceeded {
				req.Delay.Deferrals++
			}
			req.Call.Out.Reset()
			again, calls[d.Index] = append(again, req), nil
		}
	}
	if len(again) > 0 {
		r.hooks.notify(WritesDeferred)
		r.queue.putBack(again)
		r.host.Wake(r)
	}
}
