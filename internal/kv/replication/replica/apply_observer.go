package replica

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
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
		o.r.hooks.Retries.Record(res)
	}
}
