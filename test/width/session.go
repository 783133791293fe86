package width

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// replyTimeout only ends hangs.
const replyTimeout = 2 * time.Minute

// Session is a server with the data of an input, and its clients. It must be closed.
type Session struct {
	Clients   []*Client
	listeners []*respclient.Conn
}

// Client is a connection that runs cases. It is not safe for concurrent use.
type Client struct {
	conn      *respclient.Conn
	generator *Generator
	out       []byte
	reply     respclient.Reply
}

// Open deletes all keys of the server at an address, and writes the input's keys.
func (in *Input) Open(ctx context.Context, address string) (*Session, error) {
	s := new(Session)
	for number := range Clients {
		conn, err := respclient.Dial(ctx, address)
		if err != nil {
			s.Close()
			return nil, err
		}
		s.Clients = append(s.Clients, &Client{conn: conn, generator: in.NewGenerator(number)})
	}
	err := s.load(ctx, in)
	if err == nil && in.Listener != "" {
		err = s.listen(ctx, in, address)
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("write the data of %s: %w", in.Name, err)
	}
	return s, nil
}

func (s *Session) load(ctx context.Context, in *Input) error {
	first, setup := s.Clients[0].conn, [][]string{{"FLUSHALL", "SYNC"}}
	if in.Setup != nil {
		setup = append(setup, in.Setup(in.Size)...)
	}
	for _, words := range setup {
		if _, err := first.Do(ctx, words...); err != nil {
			return err
		}
	}
	if in.Data == "" {
		return nil
	}
	for _, c := range s.Clients {
		if err := c.writeKeys(in.Data.Parse(), in.keys); err != nil {
			return err
		}
	}
	dump, err := first.Do(ctx, "DUMP", "k:0")
	if err != nil {
		return err
	}
	payload := slices.Clone(dump.Text)
	for _, c := range s.Clients {
		c.generator.Dump = payload
	}
	return nil
}

func (s *Session) listen(ctx context.Context, in *Input, address string) error {
	for range in.Size {
		conn, err := respclient.Dial(ctx, address)
		if err != nil {
			return err
		}
		s.listeners = append(s.listeners, conn)
		listener := &Client{conn: conn, generator: in.NewGenerator(0)}
		if err := listener.Run(in.Listener.Parse(), 1); err != nil {
			return err
		}
		if err := conn.SetDeadline(time.Time{}); err != nil {
			return err
		}
		go func() { _, _ = io.Copy(io.Discard, conn.Stream()) }() // until Close
	}
	return nil
}

// Run sends a case once on each connection.
func (s *Session) Run(c Case) (err error) {
	for _, client := range s.Clients {
		err = errors.Join(err, client.Run(c.Parse(), 1))
	}
	return err
}

// Close closes all connections.
func (s *Session) Close() {
	for _, c := range s.Clients {
		c.conn.Close()
	}
	for _, conn := range s.listeners {
		conn.Close()
	}
}

// Run sends repetitions of a pipeline in one write, and reads all replies. It returns the first error among them.
func (c *Client) Run(p Pipeline, repetitions int) error {
	total := 0
	for range repetitions {
		var commands int
		c.out, commands = c.generator.Append(c.out, p)
		total += commands
	}
	return c.exchange(total)
}

func (c *Client) writeKeys(p Pipeline, keys int) error {
	const batchBytes = 1 << 20
	total := 0
	for key := range keys {
		var commands int
		c.out, commands = c.generator.AppendFor(c.out, p, key)
		total += commands
		if len(c.out) < batchBytes && key < keys-1 {
			continue
		}
		if err := c.exchange(total); err != nil {
			return err
		}
		total = 0
	}
	return nil
}

// exchange sends the commands in c.out.
func (c *Client) exchange(commands int) (refusal error) {
	err := errors.Join(c.conn.SetDeadline(time.Now().Add(replyTimeout)), c.conn.Write(c.out))
	c.out = c.out[:0]
	for ; commands > 0 && err == nil; commands-- {
		err = c.conn.Read(&c.reply)
		if refusal == nil {
			refusal = errorIn(&c.reply)
		}
	}
	return errors.Join(err, refusal)
}

// errorIn also finds the errors in the reply to EXEC.
func errorIn(r *respclient.Reply) error {
	for i := range r.Elements {
		if r.Elements[i].Kind == respclient.Failure {
			return r.Elements[i].Err()
		}
	}
	return r.Err()
}
