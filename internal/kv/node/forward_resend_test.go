package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// Writes in flight to a failed leader are resent to its successor and applied exactly once.
func TestForwardedWritesApplyOnceAcrossFailover(t *testing.T) {
	const writes = 400
	nodes := startLatestCluster(t, 3, 1, 3)
	leader := leaderOf(t, 0, nodes...)
	others := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool { return s == leader })
	var calls []*command.Call
	var stopping sync.WaitGroup
	defer stopping.Wait()
	for i := range writes {
		s := others[i%2]
		c := s.newCall("RPUSH", fmt.Sprintf("of %s", s.name), fmt.Sprint(i))
		c.Client = new(command.Client)
		s.node.Submit([]*command.Call{c})
		if calls = append(calls, c); i == writes/2 {
			calls[i/4].Wait() // leaves a mix of acknowledged, executed and unexecuted writes
			stopping.Go(leader.stop)
		}
	}
	for i, c := range calls {
		require.Equal(t, fmt.Sprintf(":%d\r\n", i/2+1), string(c.Wait()), "write %d", i)
	}
	for i, s := range others {
		var all strings.Builder
		for j := i; j < writes; j += 2 {
			all.WriteString(bulk(fmt.Sprint(j)))
		}
		require.Equal(t, fmt.Sprintf("*%d\r\n%s", writes/2, all.String()), s.do("LRANGE", "of "+s.name, "0", "-1"))
	}
}

// If the leader announces itself again, only the connection failed, and there is no successor to wait for.
func TestLostWriteFailsIfLeaderIsUnchanged(t *testing.T) {
	driver := &recordingDriver{}
	now := int64(1)
	n := &Node{opts: Options{Driver: driver}, clock: driver}
	v := &view{routing: newRouting("self", 1, func() int64 { return now })}
	v.routing.update(newLeadership(7, 1, "a"), false)
	lost := &replica.Request{
		Call: newWatchRequest([]byte("k"), nil, 0).Call, LastNode: "a", Deadline: time.Minute.Nanoseconds(), Forwarding: &replica.Forwarding{ID: 1, Term: 7},
	}
	now = 2
	lost.Forwarding.MarkLost(now)
	n.waitForSuccessor(v, lost)
	require.False(t, lost.Call.IsComplete())
	require.Len(t, n.writeOrder.takeAll(0), 1)

	now = 3
	v.routing.update(newLeadership(7, 1, "a"), false)
	n.waitForSuccessor(v, lost)
	require.Contains(t, string(lost.Call.Wait()), "-"+command.UnknownResult)
}

// jumpingDriver is a driver whose clock advances by an hour after each reading.
type jumpingDriver struct {
	recordingDriver
	now int64
}

// Monotonic implements replica.Clock.
func (s *jumpingDriver) Monotonic() int64 {
	s.now += time.Hour.Nanoseconds()
	return s.now - time.Hour.Nanoseconds()
}

func TestAmbiguousWriteIsReportedAsUnknown(t *testing.T) {
	driver := &jumpingDriver{}
	n := &Node{opts: Options{Driver: driver}, clock: driver}
	lost := &replica.Request{
		Call: newWatchRequest([]byte("k"), nil, 0).Call, Deadline: time.Minute.Nanoseconds(), Forwarding: &replica.Forwarding{ID: 1, Term: 7, LostTerm: 7},
	}
	n.retryOrFail(&view{routing: newRouting("self", 1, zeroClock)}, lost)
	require.False(t, lost.Call.IsComplete(), "the deadline had not passed when the retry was decided")
	n.expireQueued(n.clock.Monotonic())
	require.Contains(t, string(lost.Call.Wait()), "-"+command.UnknownResult)
}
