// Package withdrawal takes the writes of an abandoned client out of the queues in which they wait.
//
// A client that times out closes its connection, and sends the same write on another one. If the first attempt ran as soon as a lock, a
// pause or a backlog ended, the write would take effect twice. Four rules prevent that:
//
//   - Nothing starts, retries or commits a write whose client is abandoned; see command.Call.IsAbandoned.
//   - When a client is abandoned, its node removes the writes that wait there.
//   - It also asks other nodes to remove those that it has sent them. That request follows the writes on the same connection.
//   - When the connection to a node breaks, the writes that it has sent are removed. If it has crashed, its clients are about to resend
//     them elsewhere. If not, it could no longer ask for their removal. The transport drops those that a frozen node has not read yet.
//
// A removed write is answered like any other that was not executed, so the sender never has to guess. One that has been proposed is no
// longer waiting, and runs. So does one whose wait ends while the request is on its way.
//
// The queues are searched, instead of indexed by client, so that a write costs nothing unless a client leaves.
package withdrawal

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// request names the requests to remove, by their IDs of eight bytes each, little endian. It has no reply:
//
//	RINGKV.WITHDRAW ids
const (
	request = "RINGKV.WITHDRAW"
	idBytes = 8
)

const (
	// searchSpacing bounds the cost of the searches while many clients time out, which happens when the queues are longest.
	searchSpacing = 10 * time.Millisecond
	// searchesPerClient includes a second search, for a write that was between two queues during the first.
	searchesPerClient = 2
)

// Holder is a component in which writes wait.
type Holder interface {
	// WithdrawAbandoned ends the waiting writes of this node's abandoned clients. It calls ask for each request with which it has passed
	// such a write on. to may be this node.
	WithdrawAbandoned(ask func(to cluster.NodeID, id uint64))
	// Withdraw ends the requests with the given IDs that still wait. It ignores the others, and must neither block nor modify ids.
	Withdraw(ids map[uint64]bool)
	// WithdrawFrom ends the writes that another node has sent so far and that still wait. It must not block.
	WithdrawFrom(sender cluster.NodeID)
}

// Service searches the holders of one node. It is safe for concurrent use.
type Service struct {
	service.Base
	rt      *service.Runtime
	mux     *peer.Mux
	holders []Holder
	// searchesLeft is positive while a search runs or is scheduled. It includes that one.
	searchesLeft atomic.Int32
}

// New returns a Service, and registers its request with the Mux.
func New(rt *service.Runtime, mux *peer.Mux, holders ...Holder) *Service {
	s := &Service{rt: rt, mux: mux, holders: holders}
	mux.Handle(request, s.handle)
	return s
}

// OnAbandoned must be called after a client has been abandoned. It does not block.
func (s *Service) OnAbandoned() {
	// A search that is running may have passed the client, so it does not count.
	if s.searchesLeft.Swap(searchesPerClient+1) == 0 {
		s.rt.AfterFunc(0, s.search)
	}
}

// PeerDown implements service.Service.
func (s *Service) PeerDown(id cluster.NodeID) {
	s.withdrawFrom(id)
	// Only the first of the two connections to break is reported. The other may still deliver the peer's last writes.
	s.rt.AfterFunc(searchSpacing, func() {
		if !s.rt.IsStopping() && !s.mux.Linked(id) {
			s.withdrawFrom(id)
		}
	})
}

func (s *Service) withdrawFrom(sender cluster.NodeID) {
	for _, h := range s.holders {
		h.WithdrawFrom(sender)
	}
}

func (s *Service) search() {
	if s.rt.IsStopping() {
		return
	}
	byNode := map[cluster.NodeID][]uint64{}
	for _, h := range s.holders {
		h.WithdrawAbandoned(func(to cluster.NodeID, id uint64) { byNode[to] = append(byNode[to], id) })
	}
	for _, to := range slices.Sorted(maps.Keys(byNode)) {
		s.ask(to, byNode[to])
	}
	if s.searchesLeft.Add(-1) > 0 {
		s.rt.AfterFunc(searchSpacing, s.search)
	}
}

func (s *Service) ask(to cluster.NodeID, ids []uint64) {
	slices.Sort(ids) // for the simulation
	encoded := make([]byte, 0, len(ids)*idBytes)
	for _, id := range ids {
		encoded = binary.LittleEndian.AppendUint64(encoded, id)
	}
	req := s.mux.NewRequest(s.rt.CallTimeout, [][]byte{[]byte(request), encoded})
	if to == s.rt.ID {
		s.handle(to, req)
		return
	}
	_ = s.mux.Send(to, req) // without a connection, the writes have an unknown outcome
}

func (s *Service) handle(_ cluster.NodeID, req *transport.ForwardRequest) (valid bool) {
	if len(req.Args) != 2 || len(req.Args[1])%idBytes != 0 {
		return false
	}
	ids := map[uint64]bool{}
	for id := range slices.Chunk(req.Args[1], idBytes) {
		ids[binary.LittleEndian.Uint64(id)] = true
	}
	for _, h := range s.holders {
		h.Withdraw(ids)
	}
	return true
}
