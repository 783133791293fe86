package coordinator_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestNodesGetTheAddressesOfPeersThatTheyMiss(t *testing.T) {
	w, slots := newHarness(t, smallSpec()), makeSlots(3)
	for i := range slots {
		slots[i].PeerAddress = fmt.Sprintf("[2001:db8::a%d]:7000", i)
	}
	w.setSpec(3, slots...)
	revision := w.runUntilConverged(100).Revision

	w.c.SetUnreachable("n1", "n2")
	r := w.pass()
	require.Equal(t, []cluster.AddressHint{{Node: w.c.NodeID("n2"), IP: "2001:db8::a2"}}, w.c.AddressHints("n1"))
	require.Equal(t, []cluster.BrokenLink{{From: "n1", To: "n2", Error: "i/o timeout"}}, r.Health.BrokenLinks)
	require.Equal(t, revision, r.Revision, "addresses are not stored")
	require.GreaterOrEqual(t, r.RequeueAfter, time.Second, "a link that stays broken causes no busy loop")

	w.c.Stop("n2")
	r = w.pass()
	require.Empty(t, r.Done, "the address of a node that is down may belong to another pod")
	require.Empty(t, r.Health.BrokenLinks)
}

func TestVolumeIsKeptWhileTheOtherNodesAreDisconnected(t *testing.T) {
	w, slots := newHarness(t, smallSpec()), makeSlots(3)
	w.setSpec(3, slots...)
	w.runUntilConverged(100)
	slots[0].Replace = true
	w.setSpec(3, slots...)

	w.c.SetUnreachable("n1", "n2")
	require.Contains(t, coordinator.DescribeFailures(w.pass().Replacements[0].Proof), "n1 and n2 cannot reach each other")
	w.c.SetUnreachable("n1", "n0")
	require.True(t, coordinator.Proven(w.pass().Replacements[0].Proof))
}
