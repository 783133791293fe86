package diskwatch

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// hungNode is a Monitor with its clock, and with a log that completes no write.
type hungNode struct {
	*Monitor
	now    time.Duration
	writes uint64
	isFull bool
	cpu    fixedCPU
}

type fixedCPU struct{ condition cluster.DiskCondition }

func (c *fixedCPU) Condition(int64) cluster.DiskCondition { return c.condition }

func (n *hungNode) Monotonic() int64       { return n.now.Nanoseconds() }
func (n *hungNode) WallMillis() int64      { return n.now.Milliseconds() }
func (n *hungNode) Progress() wal.Progress { return wal.Progress{Accepted: n.writes} }
func (n *hungNode) Full() bool             { return n.isFull }
func (n *hungNode) Append(...*wal.Write)   { n.writes++ }

func newHungNode() *hungNode {
	n, rt := new(hungNode), service.NewRuntime(nil)
	rt.ID, rt.Clock = "self", n
	rt.Logger = slog.New(slog.DiscardHandler)
	n.Monitor = New(rt, peer.NewMux(nil, 0), n, new(Reads), &n.cpu)
	return n
}

// run ticks for some time, and returns the condition at the end.
func (n *hungNode) run(d time.Duration) cluster.DiskCondition {
	for end := n.now + d; n.now < end; {
		n.now += 100 * time.Millisecond
		n.Tick(n.Monotonic())
	}
	return n.Condition("self")
}

func TestIdleDiskIsProbed(t *testing.T) {
	n := newHungNode()
	require.Equal(t, cluster.DiskFine, n.run(idleProbe))
	require.Equal(t, cluster.DiskStalled, n.run(time.Second))
	require.EqualValues(t, 1, n.writes)
}

func TestHangIsKnownBeforeALaggingPeerResigns(t *testing.T) {
	n := newHungNode()
	n.receive("peer", []byte{byte(cluster.DiskLagging)})
	require.Equal(t, cluster.DiskLagging, n.run(sickDebt-laggingDebt))
	require.Equal(t, cluster.DiskLagging, n.Condition("peer"))
	n.run(reportTTL)
	require.Equal(t, cluster.DiskFine, n.Condition("peer"))
}

func TestDiskIsNotBlamedForAStoppedProcessOrAFullVolume(t *testing.T) {
	n := newHungNode()
	n.Append()
	n.run(100 * time.Millisecond)
	n.now += time.Minute
	require.False(t, n.run(100*time.Millisecond).IsSick())

	n = newHungNode()
	n.isFull = true
	n.Append()
	require.Equal(t, cluster.DiskFine, n.run(time.Minute))
}

func TestStarvedNodeIsSickWithoutBlamingItsDisk(t *testing.T) {
	n := newHungNode()
	n.cpu.condition = cluster.DiskSlow
	n.Tick(time.Second.Nanoseconds())
	require.Equal(t, cluster.DiskSlow, n.Condition("self"))
	require.Zero(t, n.Status())
}
