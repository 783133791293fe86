package indexes

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// replyGrace is how long after its deadline a request waits for the peer's own error, which says more.
const replyGrace = time.Second

// peerCalls sends requests whose replies are outcomes.
type peerCalls struct {
	config  *Config
	pending atomic.Int64
}

// peerCall is a request that waits for its outcome.
type peerCall struct {
	done     *command.Call // whose reply is the outcome
	deadline int64         // monotonic
	// The call is given up if the client disconnects, or another node becomes the leader of a partition.
	client     *command.Client
	partitions []share
	isUnwanted atomic.Bool // because another part of the command has failed
}

func (pc *peerCalls) start(to cluster.NodeID, args [][]byte, c *peerCall) {
	c.done = command.NewCall(nil, nil, 2)
	timeout := max(time.Duration(c.deadline-pc.config.Runtime.Clock.Monotonic()), 0)
	pc.pending.Add(1)
	switch err := pc.config.Mux.Call(peer.Call{To: to, Caller: pc, State: c}, pc.config.Mux.NewRequest(timeout, args)); {
	case errors.Is(err, transport.ErrTooLarge):
		pc.finish(c, encodeOutcome(nil, errors.New("the command is too large to send to another node: shorten its query or parameters")))
	case err != nil:
		pc.finish(c, encodeOutcome(nil, errRetry))
	}
}

func (pc *peerCalls) finish(c *peerCall, outcome []byte) {
	pc.pending.Add(-1)
	c.done.Complete(outcome)
}

func (pc *peerCalls) await(c *peerCall) ([][]byte, error) {
	outcome, err := pc.config.await(c.done, noDeadline)
	if err != nil {
		return nil, err
	}
	return decodeOutcome(outcome)
}

// OnReply implements peer.Caller.
func (pc *peerCalls) OnReply(c peer.Call, reply *transport.ForwardReply) {
	if reply.Status != transport.ForwardOK {
		pc.finish(c.State.(*peerCall), encodeOutcome(nil, errRetry))
		return
	}
	pc.finish(c.State.(*peerCall), reply.Reply)
}

// OnLost implements peer.Caller.
func (pc *peerCalls) OnLost(c peer.Call) {
	_ = pc.config.Mux.Send(c.To, pc.config.Mux.NewRequest(0, encodeCancel(c.ID))) // otherwise the peer works until the timeout
	pc.finish(c.State.(*peerCall), encodeOutcome(nil, errRetry))
}

// sweep gives up the calls whose replies are not worth waiting for.
func (pc *peerCalls) sweep(now int64) {
	if pc.pending.Load() == 0 {
		return
	}
	leaders := pc.config.Router.View().Leaders
	pc.config.Mux.Sweep(pc, func(call peer.Call) bool {
		c := call.State.(*peerCall)
		return now > c.deadline+replyGrace.Nanoseconds() || c.client.IsDisconnected() || c.isUnwanted.Load() ||
			slices.ContainsFunc(c.partitions, func(s share) bool { return leaders.Leader(s.partition) != call.To })
	})
}

// reply sends the outcome of a peer's request.
func (c *Config) reply(to cluster.NodeID, id uint64, parts [][]byte, err error) {
	outcome := encodeOutcome(parts, err)
	if len(outcome) > maxOutcomeBytes {
		outcome = encodeOutcome(nil, errResultTooLarge)
	}
	c.Mux.Reply(to, id, outcome)
}

const maxOutcomeBytes = transport.MaxRecordBytes - 1<<20

var errResultTooLarge = errors.New("one node's part of the result is larger than 127 MiB: lower the LIMIT, or return fewer fields")
