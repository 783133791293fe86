package loadgen

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Connection is a connection to a server. Only one goroutine may call Exchange. Any goroutine may call Close,
// repeatedly, which interrupts an Exchange in flight.
type Connection interface {
	// Exchange executes commands and calls answered with the index of each reply, in order. missing is true for a read of a nonexistent
	// key. For an error reply, it may set the command's Err first. After Exchange returns an error, the connection is unusable.
	Exchange(deadline time.Time, commands []*Command, answered func(i int, missing bool)) error
	Close() error
}

// Dial connects to a server.
type Dial func(ctx context.Context, address string) (Connection, error)

// redisConnection sends commands as GET, SET and DEL.
type redisConnection struct {
	*respclient.Conn
	options *Options
	server  string // as the cluster advertises it
	ttl     string // in milliseconds
	out     []byte
	reply   respclient.Reply
}

func dialRedis(ctx context.Context, o *Options, address, server string) (Connection, error) {
	dialing, cancel := context.WithTimeout(ctx, o.DialTimeout)
	defer cancel()
	conn, err := respclient.Dial(dialing, address)
	if err != nil {
		return nil, err // already names the address
	}
	greeting, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if o.Login.IsSet() {
		err = conn.LogIn(greeting, o.Login)
	}
	if err == nil && o.Unordered && o.Routes == nil { // the cluster port keeps no order anyway
		err = conn.DisableOrdering(greeting)
	}
	if err != nil {
		_ = conn.Close() // no command was sent
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return &redisConnection{Conn: conn, options: o, server: server, ttl: strconv.FormatInt(o.TTL.Milliseconds(), 10)}, nil
}

// Exchange implements Connection.
func (r *redisConnection) Exchange(deadline time.Time, commands []*Command, answered func(i int, missing bool)) error {
	r.out = r.out[:0]
	for _, c := range commands {
		r.encode(c)
	}
	if err := r.SetDeadline(deadline); err != nil {
		return err
	}
	if err := r.Write(r.out); err != nil {
		return err
	}
	for i, c := range commands {
		if err := r.readReply(c); err != nil {
			return err
		}
		answered(i, r.reply.Null)
	}
	return nil
}

func (r *redisConnection) encode(c *Command) {
	switch {
	case c.Kind == Read:
		r.out = respclient.AppendCommand(r.out, []byte("GET"), c.Key)
	case c.Kind == Delete:
		r.out = respclient.AppendCommand(r.out, []byte("DEL"), c.Key)
	case r.options.TTL == 0:
		r.out = respclient.AppendCommand(r.out, []byte("SET"), c.Key, c.Value)
	default:
		r.out = respclient.AppendCommand(r.out, []byte("SET"), c.Key, c.Value, []byte("PX"), []byte(r.ttl))
	}
}

// readReply reads the reply to c. A checked reply that does not fit the command is an error, because the connection may be out of sync.
func (r *redisConnection) readReply(c *Command) error {
	reply := &r.reply
	if err := r.Read(reply); err != nil {
		return err
	}
	switch {
	case reply.Kind == respclient.Failure:
		c.Err = fmt.Errorf("%s: %w", c.Address, reply.Err())
		if r.options.Routes != nil && c.Redirects < respcluster.MaxRedirects {
			c.movedTo, _ = r.options.Routes.Moved(reply, r.server)
		}
	case !r.options.Checked:
	case c.Kind == Read && reply.Kind == respclient.Bulk:
		c.Found = append(c.Found[:0], reply.Text...)
	case c.Kind == Write && reply.Kind == respclient.Simple && string(reply.Text) == "OK":
	case c.Kind == Delete && reply.Kind == respclient.Integer:
	default:
		return fmt.Errorf("unexpected reply to a %s: %c%.60q", c.Kind, reply.Kind, reply.Text)
	}
	return nil
}
