package session

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// RedisTimeout is the default timeout for a reply.
const RedisTimeout = 10 * time.Second

// SendRedis sends a command to the named node, or to the first reachable one if node is empty. A timeout of 0 waits
// indefinitely.
func (s *Session) SendRedis(
	ctx context.Context, t target.Target, node string, timeout time.Duration, words []string,
) (*respclient.Reply, error) {
	conn, err := s.ConnectRedis(ctx, t, node)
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

// ConnectRedis logs in to a node's Redis port, in the session's database. An empty node means any.
func (s *Session) ConnectRedis(ctx context.Context, t target.Target, node string) (*respclient.Conn, error) {
	return s.ConnectToDatabase(ctx, t, node, s.Database)
}

// ConnectToDatabase is like ConnectRedis, for the given database.
func (s *Session) ConnectToDatabase(ctx context.Context, t target.Target, node string, database int) (*respclient.Conn, error) {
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

// Addresses returns the address of the given port on each node that is up. For the cluster port, reach maps each
// advertised address to the one reachable from this machine.
func (s *Session) Addresses(
	ctx context.Context, o *target.Observation, port target.Port,
) (all []string, reach map[string]string, err error) {
	if port == target.ClusterRESP {
		reach = map[string]string{}
	}
	for i := range o.Nodes {
		n := &o.Nodes[i]
		if !n.Up() {
			continue
		}
		address, err := s.Target.Address(ctx, n.Name, port)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, address)
		if reach != nil {
			reach[n.Status.ClusterAddress] = address
		}
	}
	if len(all) == 0 {
		return nil, nil, fmt.Errorf("%w: no node responds", target.ErrNoNode)
	}
	return all, reach, nil
}

// ACL sends an ACL command and returns its reply. An error reply is returned as an error.
func (s *Session) ACL(ctx context.Context, t target.Target, words ...string) (*respclient.Reply, error) {
	reply, err := s.SendRedis(ctx, t, "", RedisTimeout, words)
	if reply == nil {
		return nil, err
	}
	if answer, isServerError := errors.AsType[respclient.ServerError](err); isServerError {
		return nil, errors.New(strings.TrimPrefix(string(answer), "ERR "))
	}
	return reply, err
}
