package bench

import (
	"context"
	"time"
)

// Command is one read or write of a key.
type Command struct {
	Kind Kind
	// Key and Value, of a Write, are valid until Exchange returns.
	Key, Value []byte
}

// Connection is a connection to a non-Redis server. Only one goroutine may call Exchange. Any goroutine may call Close,
// repeatedly, which interrupts an Exchange in flight.
type Connection interface {
	// Exchange executes commands and calls answered with the index of each reply, in order. missing is true for a read
	// of a nonexistent key. After an error the connection is unusable.
	Exchange(deadline time.Time, commands []Command, answered func(i int, missing bool)) error
	Close() error
}

// Dial connects to a non-Redis server.
type Dial func(ctx context.Context, address string) (Connection, error)

// customClient is a worker's state for a non-Redis server.
type customClient struct {
	conn     Connection // nil while disconnected
	commands []Command  // the current batch
}

// runCustomBatch is runBatch for a non-Redis server.
func (w *worker) runCustomBatch(ctx context.Context) bool {
	f := &w.custom
	f.commands, w.outcomes = f.commands[:0], w.outcomes[:0]
	for _, due := range w.due {
		c := Command{Kind: Write, Key: w.keys.appendKey(nil, w.keys.number())}
		if w.keys.random.Float64() < w.options.ReadFraction {
			c.Kind = Read
		} else {
			c.Value = w.value()
		}
		f.commands = append(f.commands, c)
		w.outcomes = append(w.outcomes, outcome{kind: c.Kind, due: due})
	}
	answered := 0
	err := w.exchangeCustom(ctx, &answered)
	if err != nil {
		f.drop()
		if ctx.Err() != nil {
			return true // the run is over; unanswered commands do not count
		}
		for i := answered; i < len(w.outcomes); i++ {
			w.outcomes[i].err = err
		}
	}
	w.record()
	return err == nil
}

func (w *worker) exchangeCustom(ctx context.Context, done *int) error {
	if w.custom.conn == nil {
		conn, err := w.options.Dial(ctx, w.address)
		if err != nil {
			return err
		}
		w.custom.conn = conn
	}
	// Stop waiting for replies when the run ends.
	conn := w.custom.conn
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	return conn.Exchange(time.Now().Add(w.options.Timeout), w.custom.commands, func(i int, missing bool) {
		o := &w.outcomes[i]
		o.end, o.missing = time.Since(w.start), missing
		*done = i + 1
	})
}

func (c *customClient) drop() {
	if c.conn != nil {
		_ = c.conn.Close() // already unusable
		c.conn = nil
	}
}
