package pressure

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// requestTimeout is generous because the load saturates the machine and latency is not under test.
const requestTimeout = time.Minute

// client is one lazily opened connection.
type client struct {
	load    *Load
	address string
	conn    *respclient.Conn
	out     []byte
	reply   respclient.Reply
}

// result summarizes the replies to a pipeline. Each field holds the first occurrence, or "".
type result struct {
	transient string // an error that an election or an overloaded machine explains
	refusal   string // any other error
	damaged   string // a key whose value is missing or wrong
}

// do sends a pipeline and reads all its replies.
func (c *client) do(ctx context.Context, commands [][]string) (r result, err error) {
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	if c.conn == nil {
		if c.conn, err = respclient.Dial(ctx, c.address); err != nil {
			return r, err
		}
		// Like any bulk loader, the client needs no order between partitions. Releases before 0.4.0 reply with an error.
		if _, err = c.do(ctx, [][]string{{"CLIENT", "NO-ORDER", "ON"}}); err != nil {
			return r, err
		}
	}
	c.out = c.out[:0]
	var keys []string // the keys whose values are expected next
	for _, command := range commands {
		c.out = respclient.AppendCommand(c.out, command...)
	}
	if err = c.conn.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return r, err
	}
	if err = c.conn.Write(c.out); err != nil {
		return r, err
	}
	c.load.written.Add(int64(len(c.out)))
	for _, command := range commands {
		if command[0] == "GET" || command[0] == "MGET" {
			keys = append(keys, command[1:]...)
		}
		if err = c.conn.Read(&c.reply); err != nil {
			return r, err
		}
		if string(c.reply.Text) == "QUEUED" {
			continue
		}
		if c.reply.Kind == respclient.Array {
			for i := range c.reply.Elements {
				c.recordReply(&r, &c.reply.Elements[i], keys[i:])
			}
		} else {
			c.recordReply(&r, &c.reply, keys)
		}
		keys = keys[:0]
	}
	return r, nil
}

// recordReply counts a reply. If keys is not empty, the reply must be the value of keys[0].
func (c *client) recordReply(r *result, reply *respclient.Reply, keys []string) {
	if reply.Kind == respclient.Failure {
		text := strings.TrimPrefix(string(reply.Text), "EXECABORT Transaction discarded because of: ")
		if code, _, _ := strings.Cut(text, " "); slices.Contains([]string{"CLUSTERDOWN", "LOADING", "TRYAGAIN", "UNKNOWNRESULT"}, code) {
			c.load.transient.Add(1)
			r.transient = cmp.Or(r.transient, text)
		} else {
			r.refusal = cmp.Or(r.refusal, text)
		}
		return
	}
	c.load.succeeded.Add(1)
	c.load.read.Add(int64(len(reply.Text)))
	if len(keys) > 0 && !bytes.HasPrefix(reply.Text, []byte(keys[0]+"x")) {
		r.damaged = cmp.Or(r.damaged, keys[0])
	}
}

func (c *client) close() {
	if c.conn != nil {
		_ = c.conn.Close() // it is being discarded
		c.conn = nil
	}
}
