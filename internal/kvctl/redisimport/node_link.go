package redisimport

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Destination is the cluster that a Follower writes to.
type Destination struct {
	// Options gives access to the cluster port.
	respcluster.Options
	// Nodes are the addresses of the standard port, on which a transaction can span partitions.
	Nodes []string
	// CanEvict is set if the status of a node shows an eviction policy. Unlike INFO, that needs no permission of the user.
	CanEvict bool
}

// nodeLink is a connection to the standard port of any node. After a failure, it continues with the next node. It is not safe for
// concurrent use.
type nodeLink struct {
	to *Destination
	// unordered speeds up pipelines whose commands do not depend on each other.
	unordered bool
	next      int
	link      *respcluster.Link
}

func newNodeLink(to *Destination) *nodeLink {
	return &nodeLink{to: to, next: rand.IntN(len(to.Nodes))}
}

// exchange sends n encoded commands once, and returns their replies. The error is the first error reply, if there is any.
func (l *nodeLink) exchange(ctx context.Context, commands []byte, n int) (replies []respclient.Reply, failed error) {
	if l.link == nil {
		l.link = respcluster.NewLink(l.to.Nodes[l.next%len(l.to.Nodes)], l.to.Login)
		l.link.Unordered = l.unordered
		l.next++
	}
	replies = make([]respclient.Reply, 0, n)
	err := l.link.Exchange(ctx, replyTimeout, commands, n, func() {
		if failed == nil {
			failed = l.link.Reply.Err()
		}
		replies, l.link.Reply = append(replies, l.link.Reply), respclient.Reply{}
	})
	if err != nil {
		failed = err
	}
	if failed != nil {
		l.close() // also discards the selected database and any watched key
	}
	return replies, failed
}

// read runs read-only commands in a database, and returns their replies. It retries after transient errors.
func (l *nodeLink) read(ctx context.Context, db int, commands ...[][]byte) (replies []respclient.Reply, err error) {
	var p pipeline
	p.use(db)
	first := p.count
	for _, c := range commands {
		p.add(c)
	}
	p.use(0)
	err = withRetries(ctx, func() (err error) {
		replies, err = l.exchange(ctx, p.encoded, p.count)
		return err
	})
	if err != nil {
		return nil, err
	}
	return replies[first : first+len(commands)], nil
}

func (l *nodeLink) close() {
	if l.link != nil {
		l.link.Close()
		l.link = nil
	}
}

// withRetries calls attempt until its result is not a transient error.
func withRetries(ctx context.Context, attempt func() error) (err error) {
	for range (retry.Schedule{Delay: retryDelay, Timeout: retryTimeout}).Attempts(ctx) {
		if err = attempt(); !isRetryable(err) {
			return err
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("the cluster has not accepted a write for %v: %w", retryTimeout, err)
}

// pipeline is a sequence of encoded commands that starts in database 0.
type pipeline struct {
	encoded   []byte
	count, db int
}

func (p *pipeline) add(command [][]byte) {
	p.encoded, p.count = respclient.AppendCommand(p.encoded, command...), p.count+1
}

// use selects the database of the next commands.
func (p *pipeline) use(db int) {
	if db != p.db {
		p.add(makeArgs("SELECT", strconv.Itoa(db)))
		p.db = db
	}
}
