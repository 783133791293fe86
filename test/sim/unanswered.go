package sim

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// maxCallDuration is longer than the timeout of any call, including the extensions for pauses and stalls.
const maxCallDuration = 20 * time.Second

// openCall is a call that a node has accepted.
type openCall struct {
	p        *process
	name     string
	at       int64
	answered bool
}

// submit passes calls to p's node, and records those that must be answered. It must run as p.
func (p *process) submit(calls ...*command.Call) {
	for _, c := range calls {
		if !c.Spec.MayBlock(c.Args) {
			open := &openCall{p: p, name: c.Spec.FullName, at: p.w.now}
			p.w.calls = append(p.w.calls, open)
			c.BeforeFinish(func(*command.Call) { open.answered = true })
		}
	}
	p.node.Submit(calls)
}

// checkAnswered fails if a node that still runs has lost a call. Clients time out, so no other check would notice.
func (w *world) checkAnswered() {
	for _, c := range w.calls {
		if !c.answered && c.p.m.running() == c.p.node && w.now-c.at > int64(maxCallDuration) {
			w.fail("%s never answered the %s that it received at %v", c.p.m.name, c.name, time.Duration(c.at))
		}
	}
}
