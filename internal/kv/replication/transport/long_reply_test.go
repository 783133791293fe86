package transport

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// firstByteOfOddReplies is a Config.LongReply.
func firstByteOfOddReplies(id uint64, _ int) ReplyReader {
	if id%2 == 0 {
		return nil
	}
	return func(body io.Reader) ([]byte, error) { return io.ReadAll(io.LimitReader(body, 1)) }
}

func replyOfSize(id uint64, size int) *ForwardReply {
	return &ForwardReply{
		ID: id, Status: ForwardOK, Before: 1, Seen: 2, After: 3, Hint: nodeID(3),
		Reply: bytes.Repeat([]byte("x"), size), ReadSet: []byte("reads"), Denials: []byte("denials"),
	}
}

func TestLongRepliesPassThroughTheirReader(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t, func(c *Config) { c.LongReply = firstByteOfOddReplies })
	for i, size := range []int{10, longReplyBytes, longReplyBytes, 10} {
		b.SendForwardReply(a.id, replyOfSize(uint64(i), size))
	}
	a.waitFor("all replies", func() bool { return len(a.replies) == 4 })
	for i, size := range []int{10, 1, longReplyBytes, 10} {
		require.Equal(t, replyOfSize(uint64(i), size), a.replies[i])
	}
}

func TestImmutableRepliesArriveInOrder(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t)
	replies := []*ForwardReply{
		replyOfSize(0, 10), replyOfSize(1, longReplyBytes), {ID: 2, Status: ForwardOK, Reply: make([]byte, longReplyBytes)}, replyOfSize(3, 10),
	}
	for _, reply := range replies {
		immutable := *reply
		immutable.Immutable = true
		b.SendForwardReply(a.id, &immutable)
	}
	a.waitFor("all replies", func() bool { return len(a.replies) == len(replies) })
	require.Equal(t, replies, a.replies)
}

func TestALongImmutableReplyIsQueuedWithoutACopy(t *testing.T) {
	reply, q := replyOfSize(1, longReplyBytes), sendQueue{typ: frameReplies}
	reply.Immutable = true
	f := q.addReply(reply)
	require.Same(t, &reply.Reply[0], &f.rest[0][0])
	require.Less(t, cap(f.buf), longReplyBytes)
	require.Equal(t, len(appendReply(nil, reply)), q.bytes, "it still counts against the queue's limit")
	require.NotSame(t, f, q.addReply(replyOfSize(2, 10)), "it is alone in its frame")
	require.Equal(t, 2, q.clear())
	require.Zero(t, q.bytes)
}

func TestALongReplyCanBeDeferredOnArrival(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t, func(c *Config) { c.LongReply = func(uint64, int) ReplyReader { return DeferReply } })
	b.SendForwardReply(a.id, replyOfSize(1, longReplyBytes))
	b.SendForwardReply(a.id, replyOfSize(2, 10))
	a.waitFor("both replies", func() bool { return len(a.replies) == 2 })
	require.Equal(t, ForwardDeferred, a.replies[0].Status)
	require.Equal(t, "1048576", string(a.replies[0].Reply))
	require.Equal(t, replyOfSize(2, 10), a.replies[1])
}

func TestDamageToALongReplyIsDetected(t *testing.T) {
	intact := appendReply(make([]byte, frameHeaderBytes), replyOfSize(1, longReplyBytes))
	sealFrame(intact, frameReplies, 1)
	read := func(stream []byte) error {
		frames := newFrameReader(bufio.NewReader(bytes.NewReader(stream)))
		f, err := frames.nextHeader()
		require.NoError(t, err)
		_, err = frames.longReply(f, firstByteOfOddReplies)
		return err
	}
	require.NoError(t, read(intact))
	offsets := []int{len(intact) / 2, len(intact) - 1}
	for i := range maxReplyHead {
		offsets = append(offsets, frameHeaderBytes+i)
	}
	for _, at := range offsets {
		damaged := slices.Clone(intact)
		damaged[at] ^= 0x82
		require.ErrorIs(t, read(damaged), errMalformed, "damaged at %d", at)
		require.Error(t, read(intact[:at]), "truncated at %d", at)
	}
}

func TestShortRepliesAreSentBehindALongOne(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t)
	p := b.peer(a.id)
	p.mu.Lock()
	p.queues[frameReplies].bytes += p.queues[frameReplies].maxBytes // as if they were being written
	p.mu.Unlock()
	b.SendForwardReply(a.id, replyOfSize(1, 5))
	a.waitFor("the reply", func() bool { return len(a.replies) == 1 })
	require.Equal(t, replyOfSize(1, 5), a.replies[0])
}
