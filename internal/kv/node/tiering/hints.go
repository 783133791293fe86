package tiering

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A hint tells a follower which keys are being read on its leader, so that it has their values in memory if it becomes the leader. It
// is a partition number followed by tags (see store.Tiering.TakeHot), each in 4 bytes, little endian. Hints may be lost.
const (
	hintInterval = int64(time.Second)
	// maxHintTags is about the most tags that a node sends in an interval, and maxQueuedTags the most that it keeps for later.
	maxHintTags, maxQueuedTags = 16 << 10, 64 << 10
	minPartitionTags           = 256
)

// hinter sends and follows hints.
type hinter struct {
	*Service
	nextAt  int64          // monotonic
	cursors map[uint32]int // by partition
	current hint

	queueMu sync.Mutex
	queue   []hint // guarded by queueMu
	queued  int    // tags; guarded by queueMu
}

type hint struct {
	partition uint32
	tags      []uint32
}

func (h hint) encode() []byte {
	body := binary.LittleEndian.AppendUint32(nil, h.partition)
	for _, tag := range h.tags {
		body = binary.LittleEndian.AppendUint32(body, tag)
	}
	return body
}

// decodeHint undoes encode. body must have at least 4 bytes.
func decodeHint(body []byte) hint {
	tags := make([]uint32, len(body)/4-1)
	for i := range tags {
		tags[i] = binary.LittleEndian.Uint32(body[4+4*i:])
	}
	return hint{binary.LittleEndian.Uint32(body), tags}
}

// ReceiveHint handles a hint from a leader. It does not block.
func (s *Service) ReceiveHint(_ cluster.NodeID, body []byte) {
	h, count := &s.hinter, len(body)/4-1
	h.queueMu.Lock()
	defer h.queueMu.Unlock()
	if !s.config.Enabled || count <= 0 || h.queued+count > maxQueuedTags {
		return
	}
	h.queue, h.queued = append(h.queue, decodeHint(body)), h.queued+count
}

// step sends the hints that are due and follows a part of a received one. It reports whether it should be called again immediately.
func (h *hinter) step() (more bool) {
	if now := h.config.Runtime.Clock.Monotonic(); now >= h.nextAt {
		h.nextAt = now + hintInterval
		h.send()
	}
	if len(h.current.tags) == 0 && !h.dequeue() {
		return false
	}
	r := h.config.Replicas.Get(h.current.partition)
	if r == nil {
		h.current = hint{}
		return true
	}
	t := target{r, r.State()}
	t.state.Update(func(st *store.Store) { h.current.tags = st.Tiering.CollectHot(&h.transfer, h.current.tags) })
	// After a failed read, the replica quarantines itself.
	if bytes := h.transfer.Bytes(); bytes > 0 && h.mayRecall(bytes) && h.transfer.Read() == nil {
		h.install(t)
		h.recalled.Add(-bytes) // the ledger knows of them now
	}
	return true
}

func (h *hinter) dequeue() bool {
	h.queueMu.Lock()
	defer h.queueMu.Unlock()
	if len(h.queue) == 0 {
		h.queue = nil
		return false
	}
	h.current, h.queue = h.queue[0], h.queue[1:]
	h.queued -= len(h.current.tags)
	return true
}

func (h *hinter) send() {
	all, cursors := h.targets(), map[uint32]int{}
	var tags []uint32
	for _, t := range all {
		status := t.replica.Status()
		if status.Role != cluster.RoleLeader || len(status.Config.Voters) < 2 || !t.state.HasCold() {
			continue
		}
		p := t.replica.Partition()
		t.state.View(func(st *store.Store) {
			tags, cursors[p] = st.Tiering.TakeHot(tags[:0], h.cursors[p], max(maxHintTags/len(all), minPartitionTags))
		})
		if len(tags) == 0 {
			continue
		}
		body := hint{p, tags}.encode()
		for _, voter := range status.Config.Voters {
			if voter.ID != status.ID {
				h.config.SendHint(voter.Node, body)
			}
		}
	}
	h.cursors = cursors
}
