package compat

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// replyTimeout bounds the wait for a reply. It is longer than a node's wait for a leader.
const replyTimeout = 20 * time.Second

// retryingClient sends commands to a server or to any node of a cluster, and follows MOVED like a Redis Cluster client.
// Each batch of commands must address a single slot.
type retryingClient struct {
	addresses []string
	current   string // address that executed the last command
	next      int
	conn      *respclient.Conn
	replies   int // total replies received
	moved     int // redirects followed
}

// errUnknownOutcome means that the commands execute at most once, and may still do so later.
var errUnknownOutcome = errors.New("the outcome is unknown")

// do sends commands and returns their replies as text. It retries only if they certainly did not execute: after a
// failure to connect, MOVED or CLUSTERDOWN. The only possible errors are errUnknownOutcome and the error of ctx.
func (c *retryingClient) do(ctx context.Context, commands [][]string) (string, error) {
	for ctx.Err() == nil {
		if c.conn == nil && !c.connect(ctx) {
			continue
		}
		text, err := c.exchange(commands)
		switch to, moved := movedTo(text); {
		case err != nil:
			c.disconnect("")
			return "", fmt.Errorf("%w: %w", errUnknownOutcome, err)
		case strings.Contains(text, "(error) UNKNOWNRESULT"):
			return "", fmt.Errorf("%w: %s", errUnknownOutcome, text)
		case moved:
			c.moved++
			c.disconnect(to)
		case strings.Contains(text, "(error) CLUSTERDOWN"), strings.Contains(text, "(error) LOADING CLUSTERDOWN"):
		default:
			c.replies += len(commands)
			return text, nil
		}
	}
	return "", ctx.Err()
}

// movedTo returns the address in the first MOVED reply in text.
func movedTo(text string) (address string, moved bool) {
	_, rest, moved := strings.Cut(text, "(error) MOVED ")
	if !moved {
		return "", false
	}
	line, _, _ := strings.Cut(rest, "\n")
	_, address, _ = strings.Cut(line, " ")
	return address, true
}

// connect connects to the current address, or to the next node if there is none, and reports whether it succeeded.
func (c *retryingClient) connect(ctx context.Context) bool {
	if c.current == "" {
		c.current = c.addresses[c.next%len(c.addresses)]
		c.next++
	}
	conn, err := respclient.Dial(ctx, c.current)
	if err != nil {
		c.current = ""
		select {
		case <-ctx.Done():
		case <-time.After(10 * time.Millisecond): // the node is down: back off, then try the next
		}
		return false
	}
	c.conn = conn
	return true
}

// disconnect closes the connection. The next one goes to the given address, or to any node if it is empty.
func (c *retryingClient) disconnect(to string) {
	if c.conn != nil {
		_ = c.conn.Close()
	}
	c.conn, c.current = nil, to
}

// exchange pipelines the commands and returns their replies.
func (c *retryingClient) exchange(commands [][]string) (string, error) {
	if err := c.conn.SetDeadline(time.Now().Add(replyTimeout)); err != nil {
		return "", err
	}
	var out []byte
	for _, words := range commands {
		out = respclient.AppendCommand(out, words...)
	}
	if err := c.conn.Write(out); err != nil {
		return "", err
	}
	var text strings.Builder
	for range commands {
		var reply respclient.Reply
		if err := c.conn.Read(&reply); err != nil {
			return "", err
		}
		reply.Format(&text)
	}
	return text.String(), nil
}
