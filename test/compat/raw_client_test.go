package compat

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/redisdiff"
)

// allKeys stands for an invalidation of the whole cache.
const allKeys = "*"

// rawClient is one connection that does only what it is told. It sorts what it receives into replies, pub/sub messages and
// invalidations. After its first error, which it keeps in err, it does nothing.
type rawClient struct {
	conn    *net.TCPConn
	in      *bufio.Reader
	timeout time.Duration
	err     error

	sent, received    int // bytes
	replies, messages []redisdiff.Reply
	invalidated       map[string]bool
	afterLastReply    []string // the keys that have been invalidated since
	wasReset          bool     // the last reply was to RESET, so a real client would take anything for a reply
}

func dialRaw(address string, timeout time.Duration) *rawClient {
	c := &rawClient{timeout: timeout, invalidated: map[string]bool{}}
	conn, err := net.Dial("tcp", address)
	if c.err = err; err == nil {
		c.conn, c.in = conn.(*net.TCPConn), bufio.NewReader(conn)
	}
	return c
}

// abort resets the connection, which frees its port at once.
func (c *rawClient) abort() {
	if c.conn != nil {
		_ = c.conn.SetLinger(0)
		_ = c.conn.Close()
	}
}

// send writes all commands before it returns, and reads nothing.
func (c *rawClient) send(commands ...[]string) {
	var out []byte
	for _, words := range commands {
		out = respclient.AppendCommand(out, words...)
	}
	if c.err == nil {
		_ = c.conn.SetWriteDeadline(time.Now().Add(c.timeout))
		_, c.err = c.conn.Write(out)
		c.sent += len(out)
	}
}

// receiveUntil reads until done returns true, and reports whether it did.
func (c *rawClient) receiveUntil(done func() bool) bool {
	for c.err == nil && !done() {
		_ = c.conn.SetReadDeadline(time.Now().Add(c.timeout))
		var r redisdiff.Reply
		if r, c.err = redisdiff.Read(c.in); c.err == nil {
			c.record(r)
		}
	}
	return c.err == nil
}

func (c *rawClient) record(r redisdiff.Reply) {
	c.received += len(r.String())
	kind := ""
	if len(r.Elements) > 1 && !c.wasReset {
		kind = r.Elements[0].Text()
	}
	switch {
	case kind == "invalidate", kind == "message" && r.Elements[1].Text() == "__redis__:invalidate":
		keys := r.Elements[len(r.Elements)-1].Texts()
		if keys == nil {
			keys = []string{allKeys}
		}
		for _, key := range keys {
			c.invalidated[key] = true
		}
		c.afterLastReply = append(c.afterLastReply, keys...)
	case kind == "message", kind == "pmessage", kind == "smessage":
		c.messages = append(c.messages, r)
	default:
		c.afterLastReply = nil
		c.replies, c.wasReset = append(c.replies, r), r.Head == "+RESET\r\n"
	}
}

// hasInput reports whether a read would not block.
func (c *rawClient) hasInput() bool {
	if c.err != nil {
		return true
	}
	_ = c.conn.SetReadDeadline(time.Now().Add(200 * time.Microsecond))
	_, err := c.in.Peek(1)
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

// take returns the next n replies. Those that do not arrive are errors.
func (c *rawClient) take(n int) (replies []redisdiff.Reply) {
	c.receiveUntil(func() bool { return len(c.replies) >= n })
	for len(c.replies) < n {
		c.replies = append(c.replies, redisdiff.Reply{Head: "-no reply\r\n"})
	}
	replies, c.replies = c.replies[:n:n], c.replies[n:]
	return replies
}

func (c *rawClient) pipeline(commands ...[]string) []redisdiff.Reply {
	c.send(commands...)
	return c.take(len(commands))
}

// do runs a command that must succeed.
func (c *rawClient) do(words ...string) redisdiff.Reply {
	reply := c.pipeline(words)[0]
	if reply.IsError() && c.err == nil {
		c.err = fmt.Errorf("%.50q: %s", words, reply.Text())
	}
	return reply
}

// awaitInvalidation waits until the key has been invalidated, and reports whether it was.
func (c *rawClient) awaitInvalidation(key string) bool {
	return c.receiveUntil(func() bool { return c.invalidated[key] || c.invalidated[allKeys] })
}

// clientCount returns a field of INFO clients.
func (c *rawClient) clientCount(field string) int {
	return numberAfter(c.do("INFO", "clients").Text(), "\n"+field+":")
}

// numberAfter returns the number that follows a label in a text, or 0.
func numberAfter(text, label string) int {
	_, rest, _ := strings.Cut(text, label)
	n, _ := strconv.Atoi(rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))])
	return n
}

// lines splits each line into words.
func lines(texts ...string) (commands [][]string) {
	for _, text := range texts {
		commands = append(commands, strings.Fields(text))
	}
	return commands
}
