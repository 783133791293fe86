package loadgen

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// link holds one connection at a time, to one of its addresses. After a failure, it continues with the next one.
type link struct {
	options   *Options
	start     time.Time // of the run
	addresses *Addresses
	first     int    // index of the first address to try
	server    string // as the cluster advertises it, with Options.Routes

	list      *[]string // the value of addresses that conn came from
	failovers int       // number of its addresses abandoned
	address   string    // of conn, or of the last attempt to connect
	conn      Connection
	unwatch   func() bool // keeps the end of the run from closing conn

	queued   []*Command
	answered int // number of queued commands with a reply
	// onAnswer is the method answer, which would otherwise be bound, and allocated, for each exchange.
	onAnswer func(i int, missing bool)
	broken   bool // the last exchange failed
}

// Probe returns nil if any of the addresses accepts a connection and the login, and otherwise the error of each.
func Probe(ctx context.Context, o Options) error {
	o.Unordered = false // send nothing but the login
	var errs []error
	for i := range *o.Addresses.list.Load() {
		l := &link{options: &o, addresses: o.Addresses, first: i}
		err := l.connect(ctx)
		if err == nil {
			l.close()
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// exchange sends the queued commands as one pipeline and fills in their results. It touches only the link and those commands, so links
// can run concurrently.
func (l *link) exchange(ctx context.Context) {
	err := l.connect(ctx)
	for _, c := range l.queued {
		c.Outcome = Unsent
		c.Address, c.Err = l.address, err
	}
	if err == nil {
		err = l.send()
	}
	l.queued = l.queued[:0]
	l.broken = err != nil
	if l.broken {
		l.close()
		l.failovers++
	}
}

func (l *link) send() error {
	l.answered = 0
	err := l.conn.Exchange(time.Now().Add(l.options.Timeout), l.queued, l.onAnswer)
	// Every unanswered command may have arrived before the connection broke. Even a failed write may have sent some of them.
	for _, c := range l.queued[l.answered:] {
		c.Outcome, c.Err = Unknown, fmt.Errorf("%s: %w", l.address, err)
	}
	return err
}

func (l *link) answer(i int, missing bool) {
	c := l.queued[i]
	c.Ended = time.Since(l.start)
	c.Outcome, c.Missing = outcomeOf(c.Err), missing
	l.answered = i + 1
}

func (l *link) connect(ctx context.Context) error {
	list := l.addresses.list.Load()
	if list != l.list {
		l.close()
		l.list, l.failovers = list, 0
	}
	if l.conn != nil {
		return nil
	}
	if l.options.Checked {
		ctx = context.WithoutCancel(ctx)
	}
	l.address = (*list)[(l.first+l.failovers)%len(*list)]
	conn, err := l.dial(ctx)
	if err != nil {
		deadline, ok := ctx.Deadline()
		if ok && time.Until(deadline) <= 0 {
			<-ctx.Done() // a dial notices the end of the run before ctx does, and must not look like a failure
		}
		return err
	}
	l.conn, l.onAnswer = conn, l.answer
	l.unwatch = context.AfterFunc(ctx, func() { _ = conn.Close() })
	return nil
}

func (l *link) dial(ctx context.Context) (Connection, error) {
	if l.options.Dial != nil {
		return l.options.Dial(ctx, l.address)
	}
	return dialRedis(ctx, l.options, l.address, l.server)
}

func (l *link) close() {
	if l.conn != nil {
		l.unwatch()
		_ = l.conn.Close() // no reply is awaited
		l.conn = nil
	}
}
