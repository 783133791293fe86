package indexes

import (
	"bytes"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	commands "github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	ftcommands "github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// silentNode stands in for a node whose calls have gone to a peer that does not answer. Its clock is set by the test.
type silentNode struct {
	service.Replicas
	peer.Transport
	now       atomic.Int64
	submitted chan struct{}
	replies   chan []byte
}

func (n *silentNode) Submit([]*command.Call)    { n.submitted <- struct{}{} }
func (*silentNode) View() *router.View          { return nil }
func (*silentNode) Get(uint32) *replica.Replica { return nil }
func (*silentNode) WorkingBytes() int64         { return 1 << 40 }
func (*silentNode) Usage() capacity.Usage       { return capacity.Usage{} }
func (n *silentNode) Monotonic() int64          { return n.now.Load() }
func (*silentNode) WallMillis() int64           { return 0 }

func (n *silentNode) SendForwardReply(_ cluster.NodeID, reply *transport.ForwardReply) {
	n.replies <- reply.Reply
}

func newSilentService(t *testing.T) (*Service, *silentNode, *schema.Definition) {
	n, rt := &silentNode{submitted: make(chan struct{}, 1), replies: make(chan []byte, 1)}, service.NewRuntime(nil)
	rt.Clock, rt.Logger = n, slog.New(slog.DiscardHandler)
	d, err := schema.Parse(0, words("i SCHEMA n NUMERIC"))
	require.NoError(t, err)
	return New(Config{
		Runtime: rt, Mux: peer.NewMux(n, 1), Router: n, Replicas: n, Memory: n, Budget: budget.New(0, func() uint64 { return 0 }),
		NewPacer: func(int) func() { return func() {} },
	}), n, d
}

func words(line string) [][]byte { return bytes.Fields([]byte(line)) }

func runCommand(st *store.Store, line string) {
	var c command.Context
	c.SetStore(st, 1)
	commands.Commands.Lookup(words(line)[0]).Run(&c, words(line), &command.Reply{Proto: 2})
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(10 * time.Second):
		t.Fatal("the service is still waiting")
	}
	return value
}

// A node waits for its background work before it gives up its calls to peers.
func TestStoppingNodeSendsASearchElsewhereWithoutWaitingForItsProbe(t *testing.T) {
	s, n, d := newSilentService(t)
	q := request{definition: []byte(d.Encoded()), partitions: []share{{0, ring.AllSlots}}, args: words("*")}
	s.config.Mux.DispatchRequest("peer", s.config.Mux.NewRequest(time.Hour, q.encode()))
	receive(t, n.submitted)
	s.config.Runtime.Stop()
	_, err := decodeOutcome(receive(t, n.replies))
	require.ErrorIs(t, err, errRetry)
	s.config.Runtime.Wait()
}

func TestChangeHasAnUnknownResultIfItsNodeStops(t *testing.T) {
	s, n, _ := newSilentService(t)
	result := make(chan error)
	go func() {
		_, err := s.config.write(ftcommands.Change(0, 0, nil, nil))
		result <- err
	}()
	receive(t, n.submitted)
	s.config.Runtime.Stop()
	require.ErrorContains(t, receive(t, result), command.UnknownResult)
}

// probedStore is a store whose only hash expires at 1000 ms, after a probe at 0 ms.
type probedStore struct {
	*Service
	node    *silentNode
	request request
	target  target
}

func newProbedStore(t *testing.T) *probedStore {
	s, n, d := newSilentService(t)
	st := store.New(1)
	runCommand(st, "hset doc n 1")
	runCommand(st, "pexpireat doc 1000")
	p := &probedStore{Service: s, node: n}
	p.target.slots, p.target.Store, p.target.IsHome = ring.AllSlots, st.Stamps.Now().Store, true
	p.target.index = s.local.want(0, state.NewStore(st), d)
	s.config.Runtime.Wait()
	return p
}

func (p *probedStore) count() (int, error) {
	job, err := execute.NewJob(execute.Search, p.target.index.definition, words("*"))
	if err != nil {
		return 0, err
	}
	part, err := p.server.runWhenBuilt(newTask(p.config, budget.Replies, time.Hour.Nanoseconds(), nil), &p.request, job, &p.target)
	if err != nil {
		return 0, err
	}
	result, err := job.Merge([][]byte{part}, reserveStep)
	if err != nil {
		return 0, err
	}
	return result.Total, nil
}

func TestKeysExpireWhileASearchWaitsForOtherPartitions(t *testing.T) {
	p := newProbedStore(t)
	for _, want := range []int{1, 0} {
		count, err := p.count()
		require.NoError(t, err)
		require.Equal(t, want, count)
		p.node.now.Add(2 * time.Second.Nanoseconds())
	}
}

func TestSearchStartsOverIfTheStoreIsNotAsAssumed(t *testing.T) {
	for name, change := range map[string]func(*probedStore){
		"another store has answered the probe": func(p *probedStore) { p.target.Store++ },
		"the slots have changed":               func(p *probedStore) { p.target.slots.End-- },
		"the layout has changed":               func(p *probedStore) { p.request.layoutChanges++ },
		"the probe has missed the catalog":     func(p *probedStore) { p.target.IsHome = false },
	} {
		t.Run(name, func(t *testing.T) {
			p := newProbedStore(t)
			change(p)
			_, err := p.count()
			require.ErrorIs(t, err, errRetry)
		})
	}
}
