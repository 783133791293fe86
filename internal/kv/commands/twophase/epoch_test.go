package twophase_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// testEpoch has one submission, whose calls are transactions.
type testEpoch struct {
	*twophase.Epoch
	plans   []*twophase.Plan
	calls   []twophase.SharedCall
	encoded [][]byte
}

var epochID, submissionID = []byte("an epoch"), []byte("its call")

func noneWithdrawn(int) bool { return false }

// lockedEpoch returns an epoch that has its votes. The commands of a transaction are separated by commas.
func (tp *twoPartitions) lockedEpoch(transactions ...string) *testEpoch {
	e := &testEpoch{Epoch: twophase.NewEpoch(command.Lock{ID: epochID, NoWait: true})}
	for _, lines := range transactions {
		var tx command.Transaction
		for line := range strings.SplitSeq(lines, ", ") {
			c := catalogtest.Call(tp.t, line)
			tx.Add(c.Spec, c.Args, 2)
		}
		spec, args := tx.Command(nil)
		p := twophase.NewPlan(&tp.router, command.NewCall(spec, args, 2), command.Lock{ID: id})
		require.True(tp.t, p.Divides, lines)
		call, encoded := p.Share(0)
		e.plans, e.calls, e.encoded = append(e.plans, p), append(e.calls, call), append(e.encoded, encoded)
	}
	calls, ok := twophase.ParseSharedCalls(e.encoded)
	require.True(tp.t, ok)
	e.Add(submissionID, calls, func(*twophase.SharedCall) []byte { return nil })
	for _, r := range e.Lock() {
		require.True(tp.t, e.SetVotes(r.Partition, tp.step(r)))
	}
	return e
}

// commit takes the remaining steps.
func (e *testEpoch) commit(tp *twoPartitions) {
	require.True(tp.t, e.Decide(noneWithdrawn))
	commit, finishes := e.Commit()
	for _, r := range append([]twophase.Request{commit}, finishes...) {
		e.SetReplies(r.Partition, tp.step(r))
	}
}

// replies returns what the clients get, and the requests for the replies that are missing.
func (e *testEpoch) replies(r *twophase.Receipt) (replies []string, missing []twophase.Request) {
	outcomes, missing := r.Outcomes(e.calls, 0)
	for i, o := range outcomes {
		if o.Status == twophase.OK {
			e.plans[i].SetShared(o.Replies)
			o.Reply = e.plans[i].Reply().Buf
		}
		replies = append(replies, strings.Join(strings.Fields(string(o.Reply)), " "))
	}
	return replies, missing
}

func TestEpochExecutesTheCallsThatHaveAllTheirKeys(t *testing.T) {
	tp := newTwoPartitions(t)
	other := tp.plan("MSET a-locked 1 b 1")
	tp.step(other.Lock(other.Participants[0], false))
	e := tp.lockedEpoch("INCR a-locked, INCR b", "INCR a, INCR b, GET a", "MSET a 7 b2 7", "INCR b, DEL a b2")
	e.commit(tp)
	want := []string{"-" + command.ErrLocked, "*3 :1 :1 $1 1", "*1 +OK", "*2 :2 :2"}
	replies, missing := e.replies(twophase.ParseReceipt(e.Receipt(0).Encode(), len(e.calls)))
	require.Equal(t, want, replies)
	require.Empty(t, missing)
	require.Equal(t, []int{1, 0}, []int{tp.at[0].Store.MetadataCount(store.Transactions), tp.at[1].Store.MetadataCount(store.Transactions)})

	require.Nil(t, tp.at[1].Store.Metadata(store.CommitRecords, string(epochID)), "a merge would replace the commit record")
	stored, _ := command.Text(tp.step(twophase.Resolve(0, submissionID)).Reply)
	receipt := twophase.ParseReceipt(stored, len(e.calls))
	replies, missing = e.replies(receipt)
	require.Equal(t, []string{"-" + command.ErrAborted, "", "*1 +OK", ""}, replies, "only MSET needs no replies")
	for _, r := range missing {
		receipt.AddReplies(r.Partition, tp.step(r))
	}
	replies, _ = e.replies(receipt)
	require.Equal(t, want[1:], replies[1:])
}

func TestEpochWithASettledSubmissionCannotCommit(t *testing.T) {
	tp := newTwoPartitions(t)
	e := tp.lockedEpoch("MSET a 1 b 1")
	require.Equal(t, twophase.Aborted, tp.step(twophase.Resolve(0, submissionID)).Status)
	require.True(t, e.Decide(noneWithdrawn))
	commit, _ := e.Commit()
	require.Equal(t, twophase.Aborted, tp.step(commit).Status)
	for _, r := range e.Locks.Release() {
		tp.step(r)
		require.Zero(t, tp.at[r.Partition].Store.MetadataCount(store.Transactions)+int(tp.at[r.Partition].Store.Revision()))
	}
}

func TestCallsOfAnEpochRunAtOneTime(t *testing.T) {
	tp := newTwoPartitions(t)
	tp.at[1].Now += 500
	tp.lockedEpoch("SET a 1 PX 1000, SET b 1 PX 1000").commit(tp)
	require.Equal(t, ":1500", catalogtest.Run(t, tp.at[0], "PTTL", "a"))
	require.Equal(t, ":1000", catalogtest.Run(t, tp.at[1], "PTTL", "b"))
}

// peerMessages returns what nodes send each other for an epoch, and for reads across partitions.
func peerMessages(t *testing.T) []byte {
	tp := newTwoPartitions(t)
	e := tp.lockedEpoch("INCR a, INCR b, GET a", "MSET a 7 b2 7")
	e.commit(tp)
	var batch twophase.ReadBatch
	batch.Add(tp.readSince(twophase.Stamp{Stamp: store.Stamp{Store: 1, Revision: 2, Removals: 3}, Time: 4}, "GET a").Args)
	messages, err := json.Marshal(map[string]any{"calls": e.encoded, "receipt": e.Receipt(0).Encode(), "reads": batch.Request(0).Args})
	require.NoError(t, err)
	return messages
}

func TestPeerMessagesKeepTheirEncoding(t *testing.T) {
	golden.Read(t, "messages.json", peerMessages, func(t *testing.T, content []byte) {
		require.JSONEq(t, string(content), string(peerMessages(t)))
	})
}

func FuzzSubmission(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x01\x01\x02xy\x01\x01\x01a\x01\x00\x01\x02xy\x00\x01\x01b"), []byte("\x01e\x01\x00\x00\x02\x01\x04:1\r\n"))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff\x0f"), []byte("\x00\x01\x00\x00\x00\xff\xff\xff\xff\x0f"))
	f.Fuzz(func(t *testing.T, call, receipt []byte) {
		calls, ok := twophase.ParseSharedCalls([][]byte{call})
		r := twophase.ParseReceipt(receipt, 1)
		if r != nil {
			require.True(t, bytes.Equal(r.Encode(), twophase.ParseReceipt(r.Encode(), 1).Encode()))
		}
		if ok && r != nil {
			outcomes, _ := r.Outcomes(calls, 0)
			require.Len(t, outcomes, 1)
		}
	})
}
