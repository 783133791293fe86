package keytrace

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// replicationTimeout is how long an acknowledged write waits for the remaining replicas, only to report on them.
const replicationTimeout = 5 * time.Second

// Get reads the key from the first node in ring order that responds. found is false if the key does not exist.
func (tr *Trace) Get(ctx context.Context) (value []byte, found bool, err error) {
	return tr.read(ctx, "GET")
}

// GetDocument is like Get for a JSON document.
func (tr *Trace) GetDocument(ctx context.Context) (text []byte, found bool, err error) {
	return tr.read(ctx, "JSON.GET")
}

func (tr *Trace) read(ctx context.Context, name string) (value []byte, found bool, err error) {
	reply, err := tr.send(ctx, false, name, tr.Key)
	if err != nil {
		return nil, false, err
	}
	return reply.Text, !reply.Null, nil
}

// Put writes the key and waits briefly for every replica to apply it. A ttl of 0 means no expiry.
func (tr *Trace) Put(ctx context.Context, value string, ttl time.Duration) error {
	words := []string{"SET", tr.Key, value}
	if ttl > 0 {
		words = append(words, "PX", strconv.FormatInt(max(ttl.Milliseconds(), 1), 10))
	}
	if _, err := tr.send(ctx, true, words...); err != nil {
		return err
	}
	tr.AwaitWritten(ctx)
	return nil
}

// AwaitWritten waits briefly for every replica to apply an acknowledged write.
func (tr *Trace) AwaitWritten(ctx context.Context) {
	// The leader applied the write before replying, so its version of the key is at least that of the write.
	var written uint64
	tr.await(ctx, func(c *cluster.KeyStatus) bool {
		if c.Role == cluster.RoleLeader {
			written = max(written, c.Version)
		}
		return written > 0 && c.Version >= written
	})
}

// Del deletes the key and waits briefly for every replica to apply the deletion. found is false if the key did not
// exist.
func (tr *Trace) Del(ctx context.Context) (found bool, err error) {
	reply, err := tr.send(ctx, true, "DEL", tr.Key)
	if err != nil {
		return false, err
	}
	found = string(reply.Text) == "1"
	tr.await(ctx, func(c *cluster.KeyStatus) bool { return !c.Found })
	return found, nil
}

// await polls the replicas until done holds for all that respond, or until replicationTimeout.
func (tr *Trace) await(ctx context.Context, done func(*cluster.KeyStatus) bool) {
	polls := retry.Schedule{Delay: 2 * time.Millisecond, MaxDelay: 100 * time.Millisecond, Timeout: replicationTimeout}
	for range polls.Attempts(ctx) {
		tr.inspect(ctx)
		all := true
		// Check the leader first, because done compares the others with it.
		for _, leader := range []bool{true, false} {
			for _, c := range tr.Replicas {
				if c.Status != nil && (c.Status.Role == cluster.RoleLeader) == leader && !done(c.Status) {
					all = false
				}
			}
		}
		if all {
			return
		}
	}
}

// send sends the command to the first node that accepts it. A write that may have been executed is never retried on
// another node.
func (tr *Trace) send(ctx context.Context, write bool, words ...string) (*respclient.Reply, error) {
	var last error
	for _, node := range tr.candidates(write) {
		reply, sent, err := tr.try(ctx, node, words)
		var answered respclient.ServerError
		switch {
		case err == nil:
			tr.EntryNode = node
			return reply, nil
		case errors.As(err, &answered):
			tr.EntryNode = node
			if answered.Prefix() == "UNKNOWNRESULT" {
				return nil, fmt.Errorf("%w (%s: %w)", target.ErrOutcomeUnknown, node, err)
			}
			return nil, fmt.Errorf("%s: %w", node, err)
		case ctx.Err() != nil && !sent:
			return nil, ctx.Err()
		case sent && write:
			tr.EntryNode = node
			return nil, fmt.Errorf("%w (%s: %w)", target.ErrOutcomeUnknown, node, err)
		}
		last = err
		tr.Down = append(tr.Down, Down{Node: node, Reason: err.Error()})
	}
	if last == nil {
		return nil, fmt.Errorf("%w: no node responds", target.ErrNoNode)
	}
	return nil, fmt.Errorf("%w: %w", target.ErrNoNode, last)
}

// try sends the command to one node. sent reports whether it may have arrived.
func (tr *Trace) try(ctx context.Context, node string, words []string) (reply *respclient.Reply, sent bool, err error) {
	address, err := tr.t.Address(ctx, node, target.RESP)
	if err != nil {
		return nil, false, err
	}
	conn, err := tr.Dial(ctx, address)
	if err != nil {
		return nil, false, err
	}
	defer conn.Close()
	reply, err = conn.Do(ctx, words...)
	return reply, true, err
}
