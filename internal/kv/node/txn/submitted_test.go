package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
)

type silentPeers struct{ Peers }

func (silentPeers) Cancel(uint64) bool { return true }

// A node asks the primary when the sequencer is slow and has just lost its partition. The sequencer may still finish the epoch.
func TestRepliesOfASequencerCountAfterTheStoredReceipt(t *testing.T) {
	rt := service.NewRuntime(stoppedTime{})
	rt.Clock = stoppedTime{}
	svc := New(Config{Runtime: rt, Peers: silentPeers{}, Ledger: new(capacity.Ledger), Announce: func(int64) {}})
	ended := 0
	call := &sharedCall{due: new(stall.Tracker).Deadline(stall.AnyPartition, 0), done: func() { ended++ }}
	call.Shares = []twophase.Share{{Partition: 1, Count: 1, NeedsReplies: true}}
	s := &submitted{outbox: &svc.outbox, calls: []*sharedCall{call}}
	svc.outbox.outstanding = []*submitted{s}

	const committedInPartition1 = "\x05epoch\x01\x00\x01\x00"
	s.onReceipt(twophase.ParseReceipt([]byte(committedInPartition1+"\x00"), 1))
	require.Zero(t, ended)
	s.onReceipt(twophase.ParseReceipt([]byte(committedInPartition1+"\x01\x04:7\r\n"), 1))
	require.Equal(t, 1, ended)
	require.Equal(t, twophase.OK, call.outcome.Status)
	require.Equal(t, ":7\r\n", string(call.outcome.Replies[0][0]))
}
