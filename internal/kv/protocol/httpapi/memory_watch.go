package httpapi

import (
	"context"
	"fmt"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// watchPartitionBytes is the memory that a watch needs for each partition that it follows: a goroutine with a stack of at least
// 8 KiB, and a call that is parked on the leader.
const watchPartitionBytes = 16 << 10

// watchMemory charges a watch to the budget. Each batch of changes is a reply with an account of its own, because the
// partitions are polled concurrently. The zero value charges nothing.
type watchMemory struct {
	request *requestMemory
	fixed   budget.Account
}

// open reserves the fixed cost of a watch. Watches last indefinitely, so together they may take only half of the budget.
func (m *watchMemory) open(ctx context.Context, partitions int) *connect.Error {
	if m.request = memoryOf(ctx); m.request == nil {
		return nil
	}
	b := m.request.replies.Budget()
	m.fixed.Init(b, budget.Watches)
	m.fixed.Force(int64(partitions) * watchPartitionBytes)
	if limit := b.Capacity() / 2; b.UsedFor(budget.Watches) > limit {
		m.fixed.Close()
		b.CountRefusal()
		return outOfMemory(fmt.Errorf("the open watches use all %d MiB that this node has for them: "+
			"use another node, watch a prefix instead of many keys, or give the node more memory", limit>>20))
	}
	return nil
}

// addPartition charges a partition that a split has added. An open watch is never refused.
func (m *watchMemory) addPartition() {
	if m.request != nil {
		m.fixed.Force(watchPartitionBytes)
	}
}

func (m *watchMemory) close() {
	if m.request != nil {
		m.fixed.Close()
	}
}

// newReply returns the account for one batch of changes, or nil.
func (m *watchMemory) newReply() *command.Account {
	if m.request == nil {
		return nil
	}
	reply := &command.Account{Window: budget.Unlimited}
	reply.Init(m.fixed.Budget(), budget.Replies)
	return reply
}

// whileSending calls send, and makes it fail if the client stops reading while other requests wait for memory. Even a
// heartbeat counts, because the batches of the other partitions accumulate behind it.
func (m *watchMemory) whileSending(send func() error) error {
	if m.request != nil {
		m.request.watchReader(0)
		defer m.request.pages.close()
	}
	return send()
}

// release frees the memory of the result's changes.
func (r *pollResult) release() {
	if r.reply != nil {
		r.reply.Close()
	}
}
