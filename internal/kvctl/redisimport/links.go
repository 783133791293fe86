package redisimport

import (
	"context"
	"errors"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// errMoved is the error for a command that another server has to execute.
var errMoved = errors.New("the leader has changed")

// links is a sender that sends each command to the leader of its key.
type links struct {
	routes *respcluster.Routes
	all    map[string]*link
	busy   []*link
}

// link is a connection to one server, with its queued commands.
type link struct {
	*respcluster.Link
	out    []byte
	sent   []int // indexes of the queued requests
	failed error
}

// send sends the unfinished requests to their servers concurrently. It returns the last retryable error.
func (l *links) send(ctx context.Context, b *batch, answer func(*batch, *request, *respclient.Reply)) error {
	l.reset()
	for i := range b.requests {
		if r := &b.requests[i]; !r.done {
			l.queue(l.routes.Of(r.slot), i, b.commands[r.from:r.to])
		}
	}
	var all sync.WaitGroup
	for _, link := range l.busy {
		all.Go(func() {
			n := 0
			err := link.Exchange(ctx, replyTimeout, link.out, len(link.sent), func() {
				r := &b.requests[link.sent[n]]
				n++
				if _, moved := l.routes.Moved(&link.Reply, link.Server); moved {
					link.failed = errMoved
				} else if err := link.Reply.Err(); isRetryable(err) {
					link.failed = err
				} else {
					r.done = true
					answer(b, r, &link.Reply)
				}
			})
			if err != nil {
				link.failed = err
			}
		})
	}
	all.Wait()
	var failed error
	for _, link := range l.busy {
		if link.failed == nil {
			continue
		}
		failed = link.failed
		for _, i := range link.sent {
			b.requests[i].attempted = true
		}
		if _, answered := errors.AsType[respclient.ServerError](failed); !answered && !errors.Is(failed, errMoved) {
			l.routes.Refresh(ctx)
		}
	}
	return failed
}

func (l *links) do(ctx context.Context, key []byte, commands [][][]byte) (reply *respclient.Reply, failed error) {
	var out []byte
	for _, c := range commands {
		out = respclient.AppendCommand(out, c...)
	}
	link := l.to(l.routes.Of(int(ring.Slot(key))))
	err := link.Exchange(ctx, replyTimeout, out, len(commands), func() {
		if _, moved := l.routes.Moved(&link.Reply, link.Server); moved {
			failed = errMoved
		} else if failed == nil {
			failed = link.Reply.Err()
		}
	})
	if err != nil {
		failed = err
		l.routes.Refresh(ctx)
	}
	return &link.Reply, failed
}

func (l *links) to(server string) *link {
	if l.all == nil {
		l.all = map[string]*link{}
	}
	if l.all[server] == nil {
		l.all[server] = &link{Link: l.routes.Link(server)}
	}
	return l.all[server]
}

// queue adds a command to the next exchange with server.
func (l *links) queue(server string, request int, command []byte) {
	link := l.to(server)
	if len(link.sent) == 0 {
		l.busy = append(l.busy, link)
	}
	link.out = append(link.out, command...)
	link.sent = append(link.sent, request)
}

// reset clears the queued commands.
func (l *links) reset() {
	for _, b := range l.busy {
		b.out, b.sent, b.failed = b.out[:0], b.sent[:0], nil
	}
	l.busy = l.busy[:0]
}

func (l *links) close() {
	for _, link := range l.all {
		link.Close()
	}
}
