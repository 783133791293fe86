package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// redisTimeout is the default timeout for a reply.
const redisTimeout = 10 * time.Second

// sendRedis sends a command to the named node, or to the first reachable one if node is empty. A timeout of 0 waits
// indefinitely.
func (s *session) sendRedis(
	ctx context.Context, t target.Target, node string, timeout time.Duration, words []string,
) (*respclient.Reply, error) {
	conn, err := s.connectRedis(ctx, t, node)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return exchange(ctx, conn, timeout, words)
}

// exchange sends a command and reads its reply. If the reply is nil, the connection is broken.
func exchange(ctx context.Context, conn *respclient.Conn, timeout time.Duration, words []string) (*respclient.Reply, error) {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	reply, err := conn.Do(ctx, words...)
	_, isServerError := errors.AsType[respclient.ServerError](err)
	if err != nil && !isServerError {
		return nil, fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, err)
	}
	return reply, err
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
