// Package tasks supports goroutines that can be stopped at any time: it tracks those of a component, and lets them sleep.
package tasks

import "sync"

// Group is like sync.WaitGroup, but Go may be called at any time. A WaitGroup can panic if a request starts a goroutine just as the last
// one ends during Wait. The zero value is ready to use.
type Group struct {
	mu      sync.Mutex
	running int
	idle    chan struct{} // closed when running reaches 0; nil unless Wait is waiting
}

// Go runs f on a new goroutine.
func (g *Group) Go(f func()) {
	g.mu.Lock()
	g.running++
	g.mu.Unlock()
	go func() {
		defer g.done()
		f()
	}()
}

func (g *Group) done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running--; g.running == 0 && g.idle != nil {
		close(g.idle)
		g.idle = nil
	}
}

// Wait returns at the first moment at which no goroutine of the group is running.
func (g *Group) Wait() {
	if idle := g.whenIdle(); idle != nil {
		<-idle
	}
}

func (g *Group) whenIdle() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running > 0 && g.idle == nil {
		g.idle = make(chan struct{})
	}
	return g.idle
}
