package replica

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/state"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// applyObserver is a replica's state.Observer. It passes the results of commands to the requests that proposed them,
// and records what a later leader needs to recognize retries.
type applyObserver struct {
	r *Replica
	// calls holds the requests of the entry being applied, by command, if this replica proposed it. An element is nil
	// if no request waits for that command.
	calls []*Request
}

func (o *applyObserver) request(i int) *Request {
	if i < len(o.calls) {
		return o.calls[i]
	}
	return nil
}

// BeginEntry implements state.Observer.
func (o *applyObserver) BeginEntry(st *store.Store) { o.r.served.track(st) }

// Call implements state.Observer.
func (o *applyObserver) Call(i int) *command.Call {
	if req := o.request(i); req != nil {
		return req.Call
	}
	return nil
}

// Executed implements state.Observer.
func (o *applyObserver) Executed(i int, res state.Result) {
	if req := o.request(i); req != nil {
		if res.Published {
			req.Published = true
		}
		if req.Call.Observer != nil {
			req.Call.Observer.Executed(o.r.partition, res.Revisions)
		}
	}
	if res.HasRequestID {
		reply := res.Reply.Buf
		if !res.Reply.IsComplete() {
			reply = nil // treated like a reply too long to cache
		}
		o.r.replyCache.add(&cachedReply{res.RequestID, res.Revisions.Before, res.Revisions.After, reply}, o.r.clock)
	}
}

// EndEntry implements state.Observer.
func (o *applyObserver) EndEntry(st *store.Store, served []uint64) {
	o.r.served.add(served, st.Revision())
	o.calls = nil
}
