package peer

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// wire is a Transport that records replies.
type wire struct {
	Transport
	onSend  func() error
	replies []transport.ForwardReply
}

func (w *wire) SendForward(cluster.NodeID, *transport.ForwardRequest) error {
	if w.onSend != nil {
		return w.onSend()
	}
	return nil
}

func (w *wire) SendForwardReply(_ cluster.NodeID, reply *transport.ForwardReply) {
	w.replies = append(w.replies, *reply)
}

// recorder is a BlockingCaller that records its events.
type recorder struct {
	mux    *Mux
	events []string
}

func (r *recorder) OnReply(c Call, reply *transport.ForwardReply) {
	r.events = append(r.events, fmt.Sprintf("reply %d %s", c.ID, reply.Reply))
}

func (r *recorder) OnLost(c Call) { r.events = append(r.events, fmt.Sprint("lost ", c.ID)) }

func (r *recorder) OnBlocked(c Call, body []byte) {
	r.events = append(r.events, fmt.Sprintf("blocked %d %s", c.ID, body))
	r.mux.KeepBlocked(c)
}

func (r *recorder) call(to cluster.NodeID, deadline *int64) error {
	return r.mux.Call(Call{To: to, Caller: r, Deadline: deadline}, r.mux.NewRequest(time.Second, nil))
}

func TestRequestsAreDispatchedByName(t *testing.T) {
	w := &wire{}
	m := NewMux(w, 0)
	var handled []string
	m.HandleCommands(func(_ cluster.NodeID, req *transport.ForwardRequest) {
		handled = append(handled, fmt.Sprint("command ", req.ID))
	})
	m.Handle("RINGKV.X", func(_ cluster.NodeID, req *transport.ForwardRequest) bool {
		handled = append(handled, fmt.Sprint("x ", req.ID))
		return len(req.Args) == 2
	})
	for _, args := range [][][]byte{{[]byte("RINGKV.X"), nil}, {[]byte("RINGKV.X")}, {[]byte("RINGKV.Y")}, {[]byte("GET")}, nil} {
		m.DispatchRequest("a", m.NewRequest(0, args))
	}
	require.Equal(t, []string{"x 1", "x 2", "command 3", "command 4", "command 5"}, handled)
	require.Equal(t, []transport.ForwardReply{{ID: 2, Status: transport.ForwardNotExecuted}}, w.replies)
}

// The IDs and bodies are those of earlier releases.
func TestInterimRepliesAndNoticesKeepTheirEncoding(t *testing.T) {
	w := &wire{}
	sender, m := NewMux(w, 0), NewMux(&wire{}, 0)
	sender.AnnounceSize("a", 1, 1<<20-1)
	sender.AnnounceSize("a", 1, 4<<20)
	sender.ReplyBlocked("a", 1, []byte("7"))
	sender.Notify("a", StallReport, []byte("100"))
	sender.Notify("a", CapacityReport, []byte("report"))
	sender.Reply("a", 1, []byte("done"))
	require.Equal(t, []transport.ForwardReply{
		{ID: 1<<63 | 1, Status: transport.ForwardOK, Reply: []byte("4194304")},
		{ID: 1<<62 | 1, Status: transport.ForwardOK, Reply: []byte("7")},
		{ID: 0x5354414c4c5f4d53, Status: transport.ForwardOK, Reply: []byte("100")},
		{ID: 0, Status: transport.ForwardOK, Reply: []byte("report")},
		{ID: 1, Status: transport.ForwardOK, Reply: []byte("done")},
	}, w.replies)

	r, deadline := &recorder{mux: m}, int64(0)
	reports := 0
	m.HandleNotice(StallReport, func(cluster.NodeID, []byte) { reports++ })
	require.NoError(t, r.call("b", &deadline))
	for range 2 { // the second time, the call has ended
		for i := range w.replies {
			m.DispatchReply("b", &w.replies[i])
		}
		require.Equal(t, []string{"blocked 1 7", "reply 1 done"}, r.events)
		require.Equal(t, 2*time.Second, time.Duration(deadline))
	}
	require.Equal(t, 2, reports)
}

func TestTheLongReplyToAnEndedCallIsSkipped(t *testing.T) {
	const size = 1 << 20
	m := NewMux(&wire{}, 0)
	m.HandleNotice(KeyUses, func(cluster.NodeID, []byte) {})
	require.NoError(t, (&recorder{mux: m}).call("a", nil))
	require.Nil(t, m.ReplyReader(1, size))
	m.DispatchReply("a", &transport.ForwardReply{ID: 1 ^ blockedBit})
	require.Nil(t, m.ReplyReader(1, size))
	require.Nil(t, m.ReplyReader(uint64(KeyUses), size))

	require.True(t, m.Cancel(1))
	body := strings.NewReader("body")
	skip := m.ReplyReader(1, size)
	require.NotNil(t, skip)
	kept, _ := skip(body)
	require.Empty(t, kept)
	require.Equal(t, len("body"), body.Len())
}

func TestEveryCallEndsOnce(t *testing.T) {
	w := &wire{}
	m := NewMux(w, 0)
	r, other := &recorder{mux: m}, &recorder{mux: m}
	for _, to := range []cluster.NodeID{"a", "a", "b", "a", "c", "c"} {
		require.NoError(t, r.call(to, nil))
	}
	require.NoError(t, other.call("b", nil))
	m.DispatchReply("a", &transport.ForwardReply{ID: 1 ^ blockedBit})
	require.Equal(t, 5, m.Pending(r))
	require.True(t, m.Cancel(6))
	m.Abandon(r, func(c Call) bool { return c.To == "b" || c.ID == 1 })
	require.Empty(t, other.events)
	m.PeerDown("a")

	w.onSend = func() error { return transport.ErrQueueFull }
	require.ErrorIs(t, r.call("a", nil), transport.ErrQueueFull)
	m.Close()
	require.Equal(t, []string{"blocked 1 ", "lost 3", "lost 2", "lost 4", "lost 1", "lost 5"}, r.events)
	require.Equal(t, []string{"lost 7"}, other.events)
}

// A caller reuses the memory of a lost request, so the peer could receive parts of the next command.
func TestCallIsNotLostWhileItsRequestIsBeingSent(t *testing.T) {
	for _, outcome := range []error{nil, transport.ErrQueueFull} {
		w, reported := &wire{}, make(chan struct{})
		m := NewMux(w, 0)
		r := &recorder{mux: m}
		w.onSend = func() error {
			go func() { m.PeerDown("a"); close(reported) }()
			require.Eventually(t, func() bool { return m.Pending(r) == 0 }, time.Minute, time.Millisecond)
			select {
			case <-reported:
				t.Error("the call was reported as lost during SendForward")
			case <-time.After(20 * time.Millisecond):
			}
			return outcome
		}
		require.NoError(t, r.call("a", nil), "the caller is told that the call is lost instead")
		<-reported
		require.Equal(t, []string{"lost 1"}, r.events)
	}
}

// BLPOP with a timeout of 0 has the largest possible deadline.
func TestExtendedDeadlineDoesNotOverflow(t *testing.T) {
	m, deadline := NewMux(&wire{}, 0), int64(math.MaxInt64)
	require.NoError(t, (&recorder{mux: m}).call("a", &deadline))
	m.DispatchReply("a", &transport.ForwardReply{ID: 1 ^ sizeBit, Reply: []byte("4194304")})
	require.EqualValues(t, math.MaxInt64, deadline)
}
