package loadgen

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// router sends each command of a worker over the link that it belongs on.
type router struct {
	options        *Options
	start          time.Time        // of the run
	writer, reader *link            // without Options.Routes; the same link unless there is a ReadOffset
	servers        map[string]*link // with Options.Routes, by advertised address
	busy           []*link          // links with queued commands
}

func newRouter(o *Options, start time.Time, worker int) *router {
	r := &router{options: o, start: start, servers: make(map[string]*link)}
	r.writer = &link{options: o, start: start, addresses: o.Addresses, first: worker}
	r.reader = r.writer
	if o.ReadOffset != 0 {
		r.reader = &link{options: o, start: start, addresses: o.Addresses, first: worker + o.ReadOffset}
	}
	return r
}

// send sends the commands and follows their redirects. It returns false if a connection failed.
func (r *router) send(ctx context.Context, batch []*Command) bool {
	for _, c := range batch {
		c.Redirects = 0
		r.queue(r.linkFor(c), c)
	}
	broken := false
	for len(r.busy) > 0 {
		r.exchange(ctx)
		broken = broken || slices.ContainsFunc(r.busy, func(l *link) bool { return l.broken })
		r.busy = r.busy[:0]
		for _, c := range batch {
			if c.movedTo != "" {
				r.queue(r.linkTo(c.movedTo), c)
				c.movedTo = ""
				c.Redirects++
			}
		}
	}
	if broken && r.options.Routes != nil {
		r.options.Routes.Refresh(ctx)
	}
	return !broken
}

func (r *router) linkFor(c *Command) *link {
	switch {
	case r.options.Routes != nil:
		return r.linkTo(r.options.Routes.Of(int(ring.Slot(c.Key))))
	case c.Kind == Read:
		return r.reader
	default:
		return r.writer
	}
}

func (r *router) linkTo(server string) *link {
	l := r.servers[server]
	if l == nil {
		l = &link{options: r.options, start: r.start, addresses: NewAddresses(r.options.Routes.DialAddress(server)), server: server}
		r.servers[server] = l
	}
	return l
}

func (r *router) queue(l *link, c *Command) {
	if len(l.queued) == 0 {
		r.busy = append(r.busy, l)
	}
	l.queued = append(l.queued, c)
}

// exchange runs the busy links concurrently, so that a slow server does not add to the latency of the others.
func (r *router) exchange(ctx context.Context) {
	if len(r.busy) == 1 {
		r.busy[0].exchange(ctx)
		return
	}
	var all sync.WaitGroup
	for _, l := range r.busy {
		all.Go(func() { l.exchange(ctx) })
	}
	all.Wait()
}

func (r *router) close() {
	r.writer.close()
	r.reader.close()
	for _, l := range r.servers {
		l.close()
	}
}
