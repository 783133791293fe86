package transport

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func presentedAt(address string, hasMoved bool) func(*Config) {
	return func(c *Config) { c.Address = func() (string, bool) { return address, hasMoved } }
}

// dialOnly has the node dial a peer that does not dial back.
func (n *testNode) dialOnly(to *testNode) { n.SetPeers(map[cluster.NodeID]string{to.id: to.address()}) }

// waitRejected waits until a peer has rejected the node once more, for the given reason.
func (n *testNode) waitRejected(by *testNode, reason string) {
	n.t.Helper()
	before := n.Stats().Peers[by.id].DialFailures
	require.Eventually(n.t, func() bool {
		s := n.Stats().Peers[by.id]
		return s.DialFailures > before && s.DialError != nil && strings.Contains(s.DialError.Error(), reason)
	}, waitTimeout, time.Millisecond)
}

// ageRejections makes the rejections so far look old enough to rule out a restart.
func (n *testNode) ageRejections() {
	n.duplicates.mu.Lock()
	defer n.duplicates.mu.Unlock()
	for _, s := range n.duplicates.sessions {
		s.first = s.first.Add(-n.proofDelay())
	}
}

func TestCopyIsRejectedWhileTheMemberIsDown(t *testing.T) {
	for name, c := range map[string]struct {
		configure func(*Config)
		reason    string
	}{
		"before its coordinator has run": {presentedAt("drill:7000", true), `does not list node 00000001 at \"drill:7000\"`},
		"afterwards":                     {presentedAt("drill:7000", false), `does not list node 00000001 at \"drill:7000\"`},
		"drill at the same address":      {func(c *Config) { c.Drill = true }, "--drill"},
	} {
		t.Run(name, func(t *testing.T) {
			checkLeaks(t)
			a, b := pair(t)
			a.close()
			drill := newTestNode(t, 1, c.configure)
			drill.dialOnly(b)
			drill.waitRejected(b, c.reason)
			require.Zero(t, drill.Stats().Peers[b.id].Connects)
		})
	}
}

func TestCopyAtTheSameAddressIsRejectedAndReported(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t)
	since := b.Stats().Peers[a.id].InSince
	drill := newTestNode(t, 1, presentedAt(a.address(), false))
	drill.dialOnly(b)
	drill.waitRejected(b, "another process runs as node")
	require.Empty(t, b.Stats().Duplicates, "it may be a restart")
	b.ageRejections()
	require.Eventually(t, drill.isDuplicate.Load, waitTimeout, time.Millisecond)
	require.Equal(t, []Duplicate{{a.id, "127.0.0.1"}}, b.Stats().Duplicates)
	require.Equal(t, since, b.Stats().Peers[a.id].InSince, "the member's connection is untouched")

	address := a.address()
	a.close()
	b.restart()
	drill.waitRejected(b, "another process runs as node")
	drill.waitRejected(b, "another process runs as node")
	require.Zero(t, drill.Stats().Peers[b.id].Connects)
	a.start(address)
	connectAll(a, b)
	b.waitLinked(a)
}

func TestMovedNodeConnectsOnceTheMapListsIt(t *testing.T) {
	checkLeaks(t)
	a, b := pair(t)
	a.close()
	var moved *testNode
	moved = newTestNode(t, 1, func(c *Config) { c.Address = func() (string, bool) { return moved.address(), false } })
	moved.dialOnly(b)
	moved.waitRejected(b, "has not confirmed its move")
	b.ageRejections()
	connectAll(moved, b)
	b.waitLinked(moved)
	require.Empty(t, b.Stats().Duplicates)
}
