package transport

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// requestTracker tracks in-flight forwarded requests, as a node does.
type requestTracker struct {
	mu   sync.Mutex
	open map[uint64]bool
	// Counts of resolved requests: replied to, lost with a link, and not sent.
	answered, lost, unsent int
}

func (r *requestTracker) add(id uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[id] = true
}

func (r *requestTracker) resolve(id uint64, count *int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open[id] {
		delete(r.open, id)
		*count++
	}
}

func (r *requestTracker) loseAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost += len(r.open)
	clear(r.open)
}

func (r *requestTracker) pending() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.open)
}

// trackingHandler resolves requests as a node does.
type trackingHandler struct {
	*testNode
	*requestTracker
}

func (h *trackingHandler) ForwardReply(_ cluster.NodeID, r *ForwardReply) {
	h.resolve(r.ID, &h.answered)
}

func (h *trackingHandler) Unreachable(cluster.NodeID) { h.loseAll() }

// TestEveryForwardIsResolved checks that, whenever connections break, every accepted request gets a reply or a later
// Unreachable call.
func TestEveryForwardIsResolved(t *testing.T) {
	checkLeaks(t)
	rng := seeds.Rand(t)
	cutA, cutB := newBlackholeDialer(), newBlackholeDialer()
	h := &trackingHandler{requestTracker: &requestTracker{open: map[uint64]bool{}}}
	b := newTestNode(t, 2, withShortTimeouts, func(c *Config) { c.Dial = cutB.dial })
	b.onForward(func(from cluster.NodeID, r *ForwardRequest) {
		b.SendForwardReply(from, &ForwardReply{ID: r.ID, Status: ForwardOK})
	})
	h.testNode = newTestNode(t, 1, withShortTimeouts, func(c *Config) { c.Handler, c.Dial = h, cutA.dial })
	a := h.testNode
	connectAll(a, b)

	var stop, running = make(chan struct{}), sync.WaitGroup{}
	var gate sync.RWMutex // the workers hold it for reading
	for worker := range uint64(4) {
		running.Go(func() {
			for i := worker << 32; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				gate.RLock()
				h.add(i)
				if a.SendForward(b.id, &ForwardRequest{ID: i, Args: [][]byte{[]byte("PING")}}) != nil {
					h.resolve(i, &h.unsent)
				}
				gate.RUnlock()
			}
		})
	}
	rounds := long.Pick(6, 25)
	settled := func() bool { return h.pending() == 0 }
	for round := range rounds {
		a.waitLinked(b)
		gate.Lock()
		require.Eventually(t, settled, waitTimeout, time.Millisecond, "some requests were never resolved")
		gate.Unlock()
		pause := time.NewTimer(time.Duration(rng.IntN(20)) * time.Millisecond)
		<-pause.C // inject faults at random points in a link's lifetime
		switch round % 5 {
		case 0:
			cutA.closeAll()
		case 1:
			cutB.closeAll()
		case 2:
			cutA.closeAll()
			cutB.closeAll()
		case 3:
			cutA.setDrop(rng.IntN(2) == 0, rng.IntN(2) == 0)
			cutB.setDrop(rng.IntN(2) == 0, rng.IntN(2) == 0)
			pause := time.NewTimer(time.Duration(rng.IntN(int(2 * shortIdleTimeout))))
			<-pause.C
			cutA.setDrop(false, false)
			cutB.setDrop(false, false)
		case 4:
			b.restart()
			b.SetPeers(map[cluster.NodeID]string{a.id: a.address()})
		}
	}
	close(stop)
	running.Wait()
	require.Eventually(t, settled, waitTimeout, time.Millisecond, "some requests were never resolved")
	t.Logf("%d replies, %d lost with a broken link, %d not sent", h.answered, h.lost, h.unsent)
	require.NotZero(t, h.answered)
	require.NotZero(t, h.lost)
}
