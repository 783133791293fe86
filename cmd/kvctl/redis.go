package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"
	"unicode"

	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// redisTimeout is how long a reply is waited for.
const redisTimeout = 10 * time.Second

// sendRedis sends a command to a node, or to the first that can be connected to if
// none is named, and waits so long for the reply; 0: for ever. In the shell the connection stays, with what belongs to it: MULTI,
// SELECT, AUTH.
func (s *session) sendRedis(ctx context.Context, t target.Target, node string, timeout time.Duration, words []string) (*respclient.Reply, error) {
	conn := s.takeRedis(node)
	if conn == nil {
		var err error
		if conn, err = s.connectRedis(ctx, t, node); err != nil {
			return nil, err
		}
	}
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	reply, err := conn.Do(ctx, words...)
	_, answered := errors.AsType[respclient.ServerError](err)
	if err != nil && !answered {
		_ = conn.Close() // of no more use
		return nil, fmt.Errorf("%w (%w)", keytrace.ErrUnknown, err)
	}
	if s.inShell && node == "" && s.redis == nil {
		s.redis = conn
		return reply, err
	}
	_ = conn.Close() // all is read
	return reply, err
}

// takeRedis returns the connection that was kept for commands to any node, or nil if there
// is none that is good for another command.
func (s *session) takeRedis(node string) *respclient.Conn {
	conn := s.redis
	if node != "" || conn == nil {
		return nil
	}
	s.redis = nil
	// A server that has gone, or says what nobody asked, is found out before a command
	// is sent to it: afterwards its outcome would not be known.
	err := conn.SetDeadline(time.Now().Add(time.Millisecond))
	if err == nil {
		err = conn.Read(new(respclient.Reply))
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) || conn.SetDeadline(time.Time{}) != nil {
		_ = conn.Close() // of no more use
		return nil
	}
	return conn
}

func (s *session) connectRedis(ctx context.Context, t target.Target, node string) (*respclient.Conn, error) {
	names := []string{node}
	if node == "" {
		o, err := t.Observe(ctx)
		if err != nil {
			return nil, err
		}
		names = nil
		for i := range o.Nodes {
			if o.Nodes[i].Up() {
				names = append(names, o.Nodes[i].Name)
			}
		}
	}
	err := fmt.Errorf("%w: no node responds", keytrace.ErrNoNode)
	for _, name := range names {
		address, addressErr := t.Address(ctx, name, target.RESP)
		if addressErr != nil {
			err = addressErr
			continue
		}
		conn, dialErr := respclient.Dial(ctx, address)
		if dialErr == nil {
			err := s.logIn(ctx, t, conn)
			if err == nil {
				err = selectDatabase(ctx, conn, s.database)
			}
			if err != nil {
				_ = conn.Close() // nothing was asked yet
				return nil, err
			}
			return conn, nil
		}
		err = fmt.Errorf("%w: %w", keytrace.ErrNoNode, dialErr)
	}
	return nil, err
}

// printable returns text as it is if a terminal can show it, or else quoted.
func printable(text string) string {
	for _, r := range text {
		if r == unicode.ReplacementChar || !unicode.IsPrint(r) {
			return strconv.Quote(text)
		}
	}
	return text
}
