// Package watches keeps the changes that open watches still need. A watch falls behind whenever it has to find a new leader or
// partition, and a busy partition can overwrite its usual history in that time. So while any watch is open in the cluster:
//
//   - All replicas keep a longer history, as far as their node has memory to spare.
//   - A leader answers the polls that wait for a change before half of that history has passed. A watch of rarely changing keys then
//     has a revision from which the next leader can continue, even if this one crashes.
package watches

import (
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// A history grows to at most maxGrowth times its usual size. All of them together grow by at most 1/memoryShare of the memory
	// limit, and only while twice that is free.
	maxGrowth   = 32
	memoryShare = 32
	// openFor is how long a watch counts as open after a poll. Polls wait for at most half of that.
	openFor        = time.Minute
	noticeInterval = time.Second
	checkInterval  = 200 * time.Millisecond
)

// Config holds the dependencies of a Service.
type Config struct {
	Runtime  *service.Runtime
	Mux      *peer.Mux
	Replicas service.Replicas
	Ledger   *capacity.Ledger
	// HistoryBytes is the usual size of a replica's history.
	HistoryBytes int
	// NotifyAll sends a notice to all other nodes.
	NotifyAll func(peer.Notice, []byte)
	// AnswerPolls ends the wait of the watches' polls for a partition.
	AnswerPolls func(partition uint32)
}

// Service sizes the histories of a node's replicas.
type Service struct {
	service.Base
	config Config

	polled    atomic.Bool  // a local leader has served a poll since the last notice
	openUntil atomic.Int64 // monotonic

	// These fields are owned by Tick.
	nextNotice, nextCheck int64
	hasGrown              bool
	answeredAt            map[uint32]uint64 // by partition, the revision at which the polls were last answered
}

// New returns a Service and registers its notice with the Mux.
func New(c Config) *Service {
	s := &Service{config: c}
	c.Mux.HandleNotice(peer.WatchOpen, func(cluster.NodeID, []byte) { s.markOpen() })
	return s
}

// OnPoll implements router.Watches.
func (s *Service) OnPoll() { s.polled.Store(true) }

func (s *Service) markOpen() {
	s.openUntil.Store(s.config.Runtime.Clock.Monotonic() + openFor.Nanoseconds())
}

// Tick implements service.Service.
func (s *Service) Tick(now int64) {
	if now >= s.nextNotice && s.polled.Swap(false) {
		s.nextNotice = now + noticeInterval.Nanoseconds()
		s.markOpen()
		s.config.NotifyAll(peer.WatchOpen, nil)
	}
	isOpen := now < s.openUntil.Load()
	if !isOpen && !s.hasGrown || now < s.nextCheck {
		return
	}
	s.nextCheck, s.hasGrown = now+checkInterval.Nanoseconds(), isOpen
	all, limit := s.config.Replicas.All(), s.config.HistoryBytes
	if isOpen && len(all) > 0 {
		limit = grownLimit(limit, len(all), s.config.Ledger.Usage())
	}
	answeredAt := make(map[uint32]uint64, len(all))
	for _, r := range all {
		answeredAt[r.Partition()] = s.check(r, limit)
	}
	s.answeredAt = answeredAt
}

// check resizes a replica's history, and answers its polls if that is due. It returns the revision at which they were last answered.
func (s *Service) check(r *replica.Replica, limit int) uint64 {
	answeredAt := s.answeredAt[r.Partition()]
	var hasLimit, isDue bool
	r.State().View(func(st *store.Store) {
		hasLimit = st.Feed.HistoryLimit() == limit
		if isDue = st.Feed.HistorySince(answeredAt) > st.Feed.HistoryLimit()/2; isDue {
			answeredAt = st.Revision()
		}
	})
	if !hasLimit {
		s.config.Replicas.Post(r, func() { r.State().Update(func(st *store.Store) { st.Feed.SetHistoryLimit(limit) }) })
	}
	if isDue {
		s.config.AnswerPolls(r.Partition())
	}
	return answeredAt
}

// grownLimit returns the size of each replica's history while a watch is open.
func grownLimit(usual, replicas int, u capacity.Usage) int {
	switch share := u.Limit / memoryShare; {
	case u.Limit == 0:
		return maxGrowth * usual
	case u.Live+2*share > u.Limit:
		return usual
	default:
		return min(maxGrowth*usual, usual+int(share)/replicas)
	}
}
