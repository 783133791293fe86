package mixed

import (
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/history"
)

// Request is one or two pipelines for one connection. One goroutine uses it at a time.
type Request struct {
	set       *KeySet
	pipelines [][]*operation // not sent yet
	sent      []*operation
	awaited   []*operation // one element for each outstanding reply; nil for MULTI and QUEUED
}

// Send returns the bytes of the next pipeline, which the caller writes at once, or nil after the last one.
func (r *Request) Send(now time.Duration) (pipeline []byte) {
	if len(r.pipelines) == 0 {
		return nil
	}
	operations := r.pipelines[0]
	r.pipelines = r.pipelines[1:]
	for i, o := range operations {
		o.sent, o.outcome, o.predecessors = now, history.Unknown, operations[:i]
		for _, command := range o.wire() {
			pipeline = respclient.AppendCommand(pipeline, command...)
			r.awaited = append(r.awaited, nil)
		}
		r.awaited[len(r.awaited)-1] = o
	}
	r.sent = append(r.sent, operations...)
	return pipeline
}

// Receive records the next reply and reports whether the pipeline has more to come.
func (r *Request) Receive(now time.Duration, reply *respclient.Reply) (more bool) {
	if o := r.awaited[0]; o != nil {
		o.complete(now, reply)
	}
	r.awaited = r.awaited[1:]
	return len(r.awaited) > 0
}

// Close adds the sent operations to the history and reports whether the whole request completed without a rejection.
// Operations without a reply have an unknown outcome, and the caller must not reuse their connection.
func (r *Request) Close() (answered bool) {
	r.set.record(r.sent)
	for _, o := range r.sent {
		if o.outcome != history.Answered {
			return false
		}
	}
	return len(r.pipelines) == 0
}
