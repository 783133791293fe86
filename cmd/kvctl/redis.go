package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// redisTimeout is the default timeout for a reply.
const redisTimeout = 10 * time.Second

// sendRedis sends a command to the named node, or to the first reachable one if node is empty. A timeout of 0 waits
// indefinitely. The shell reuses the connection, which preserves state from MULTI, SELECT and AUTH.
func (s *session) sendRedis(
	ctx context.Context, t target.Target, node string, timeout time.Duration, words []string,
) (*respclient.Reply, error) {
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
	_, isServerError := errors.AsType[respclient.ServerError](err)
	if err != nil && !isServerError {
		_ = conn.Close() // the connection is broken
		return nil, fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, err)
	}
	if s.inShell && node == "" && s.redis == nil {
		s.redis = conn
		return reply, err
	}
	_ = conn.Close() // the reply was read
	return reply, err
}

// takeRedis removes and returns the shell's cached connection. It returns nil if a specific node is requested or there
// is no usable connection.
func (s *session) takeRedis(node string) *respclient.Conn {
	conn := s.redis
	if node != "" || conn == nil {
		return nil
	}
	s.redis = nil
	// Probe for a closed connection or unsolicited data before sending. After a failed send, the command's outcome
	// would be unknown.
	err := conn.SetDeadline(time.Now().Add(time.Millisecond))
	if err == nil {
		err = conn.Read(new(respclient.Reply))
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) || conn.SetDeadline(time.Time{}) != nil {
		_ = conn.Close() // the connection is unusable
		return nil
	}
	return conn
}

func (s *session) connectRedis(ctx context.Context, t target.Target, node string) (*respclient.Conn, error) {
	return s.connectToDatabase(ctx, t, node, s.database)
}

func (s *session) connectToDatabase(ctx context.Context, t target.Target, node string, database int) (*respclient.Conn, error) {
	names := []string{node}
	if node == "" {
		o, err := t.Observe(ctx)
		if err != nil {
			return nil, err
		}
		names = nil
		for _, n := range o.NodesForReading() {
			names = append(names, n.Name)
		}
	}
	err := fmt.Errorf("%w: no node responds", target.ErrNoNode)
	for _, name := range names {
		address, addressErr := t.Address(ctx, name, target.RESP)
		if addressErr != nil {
			err = addressErr
			continue
		}
		conn, dialErr := respclient.Dial(ctx, address)
		if dialErr == nil {
			return s.prepare(ctx, t, conn, database)
		}
		err = fmt.Errorf("%w: %w", target.ErrNoNode, dialErr)
	}
	return nil, err
}
