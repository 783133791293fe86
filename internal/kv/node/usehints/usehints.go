// Package usehints tells followers which keys are being read on their leader, so that a new leader does not evict those first.
//
// A notice is a partition number in 4 bytes, little endian, followed by the result of store.Evictor.TakeRaisedUses. Notices are not in the
// log and may be lost. That only affects the choice of victims, and each eviction repeats the counts of the keys that it spares.
package usehints

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	interval = int64(time.Second)
	// maxKeys is about the most keys that a node reports in an interval, but each partition may report minPartitionKeys.
	maxKeys, minPartitionKeys = 16 << 10, 256
	// maxQueued is the most notices that wait to be applied.
	maxQueued = 256
)

// Service sends and applies the notices.
type Service struct {
	service.Base
	rt       *service.Runtime
	mux      *peer.Mux
	replicas service.Replicas
	isNeeded func() bool

	received chan notice
	nextAt   int64 // monotonic; only Tick uses it

	isWorking atomic.Bool
	cursors   map[uint32]int // by partition; guarded by isWorking
}

// New returns the service of a node. It sends nothing unless isNeeded reports that the node holds keys that may be evicted.
func New(rt *service.Runtime, mux *peer.Mux, replicas service.Replicas, isNeeded func() bool) *Service {
	s := &Service{rt: rt, mux: mux, replicas: replicas, isNeeded: isNeeded, received: make(chan notice, maxQueued)}
	mux.HandleNotice(peer.KeyUses, s.receive)
	return s
}

type notice struct {
	partition uint32
	hints     []byte
}

func (n notice) encode() []byte {
	return append(binary.LittleEndian.AppendUint32(nil, n.partition), n.hints...)
}

func (s *Service) receive(_ cluster.NodeID, body []byte) {
	if len(body) <= 4 {
		return
	}
	select {
	case s.received <- notice{binary.LittleEndian.Uint32(body), slices.Clone(body[4:])}:
	default:
	}
}

// Tick implements service.Service. The work runs in the background, because a slow command can hold a store's lock.
func (s *Service) Tick(now int64) {
	isDue := now >= s.nextAt && s.isNeeded()
	if !isDue && len(s.received) == 0 || !s.isWorking.CompareAndSwap(false, true) {
		return
	}
	if isDue {
		s.nextAt = now + interval
	}
	s.rt.Background(func() {
		defer s.isWorking.Store(false)
		if s.apply(); isDue {
			s.send()
		}
	})
}

func (s *Service) apply() {
	for range len(s.received) {
		n := <-s.received
		if r := s.replicas.Get(n.partition); r != nil {
			r.State().View(func(st *store.Store) { st.Evictor.RaiseUses(n.hints) })
		}
	}
}

func (s *Service) send() {
	all, cursors := s.replicas.All(), map[uint32]int{}
	for _, r := range all {
		status := r.Status()
		if status.Role != cluster.RoleLeader || len(status.Config.Voters) < 2 {
			continue
		}
		n := notice{partition: r.Partition()}
		r.State().View(func(st *store.Store) {
			n.hints, cursors[n.partition] = st.Evictor.TakeRaisedUses(s.cursors[n.partition], max(maxKeys/len(all), minPartitionKeys))
		})
		if len(n.hints) == 0 {
			continue
		}
		body := n.encode()
		for _, voter := range status.Config.Voters {
			if voter.ID != status.ID {
				s.mux.Notify(voter.Node, peer.KeyUses, body)
			}
		}
	}
	s.cursors = cursors
}
