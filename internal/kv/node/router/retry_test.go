package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// recordingDriver is a driver that records the delays passed to AfterFunc.
type recordingDriver struct {
	service.Scheduler
	replica.Clock
	delays []time.Duration
}

// AfterFunc implements service.Scheduler.
func (r *recordingDriver) AfterFunc(d time.Duration, _ func()) { r.delays = append(r.delays, d) }

// Monotonic implements replica.Clock.
func (*recordingDriver) Monotonic() int64 { return 0 }

func TestRetryIsImmediateAfterLeaderChange(t *testing.T) {
	for name, c := range map[string]struct {
		leads, asked cluster.NodeID
		pause        time.Duration
	}{
		"no leader": {pause: leaderWaitTimeout},
		"same leader as the one that rejected it": {leads: "a", asked: "a", pause: service.RetryAfter},
		"new leader":   {leads: "b", asked: "a"},
		"not sent yet": {leads: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			driver := &recordingDriver{}
			r := newDrivenRouter(driver)
			v := &View{Leaders: newLeaders("self", 1, zeroClock)}
			if c.leads != "" {
				require.True(t, v.Leaders.update(newLeadership(1, 1, c.leads), false))
			}
			r.scheduleRetry(0, r.retryDelayOf(v, &replica.Request{LastNode: c.asked, Deadline: time.Minute.Nanoseconds()}))
			require.Equal(t, []time.Duration{c.pause}, driver.delays)
		})
	}
}

// If the leader announces itself again, only the connection failed, and there is no successor to wait for.
func TestLostWriteFailsIfLeaderIsUnchanged(t *testing.T) {
	driver := &recordingDriver{}
	now := int64(1)
	r := newDrivenRouter(driver)
	v := &View{Leaders: newLeaders("self", 1, func() int64 { return now })}
	v.Leaders.update(newLeadership(7, 1, "a"), false)
	lost := &replica.Request{
		Call: newRead().Call, LastNode: "a", Deadline: time.Minute.Nanoseconds(), Forwarding: &replica.Forwarding{ID: 1, Term: 7},
	}
	now = 2
	lost.Forwarding.MarkLost(now)
	r.waitForSuccessor(v, lost)
	require.False(t, lost.Call.IsComplete())
	require.Len(t, r.writeOrder.takeAll(0), 1)

	now = 3
	v.Leaders.update(newLeadership(7, 1, "a"), false)
	r.waitForSuccessor(v, lost)
	require.Contains(t, string(lost.Call.Wait()), "-"+command.UnknownResult)
}

// jumpingDriver is a driver whose clock advances by an hour after each reading.
type jumpingDriver struct {
	recordingDriver
	now int64
}

// Monotonic implements replica.Clock.
func (d *jumpingDriver) Monotonic() int64 {
	d.now += time.Hour.Nanoseconds()
	return d.now - time.Hour.Nanoseconds()
}

func TestAmbiguousWriteIsReportedAsUnknown(t *testing.T) {
	driver := &jumpingDriver{}
	r := newDrivenRouter(driver)
	lost := &replica.Request{
		Call: newRead().Call, Deadline: time.Minute.Nanoseconds(), Forwarding: &replica.Forwarding{ID: 1, Term: 7, LostTerm: 7},
	}
	r.retryOrFail(&View{Leaders: newLeaders("self", 1, zeroClock)}, lost)
	require.False(t, lost.Call.IsComplete(), "the deadline had not passed when the retry was decided")
	r.expireQueued(r.rt.Clock.Monotonic())
	require.Contains(t, string(lost.Call.Wait()), "-"+command.UnknownResult)
}

// countingReplicas counts the requests for a local replica, and has no replicas.
type countingReplicas struct {
	service.Replicas
	asked int
}

// Get implements service.Replicas.
func (c *countingReplicas) Get(uint32) *replica.Replica {
	c.asked++
	return nil
}

func TestStaleReadOfStandbyWaitsForLeader(t *testing.T) {
	for isStandby, asked := range map[bool]int{false: 1, true: 0} {
		r, replicas, read := newDrivenRouter(&recordingDriver{}), &countingReplicas{}, newRead()
		r.replicas, r.mayBeStandby = replicas, func() bool { return isStandby }
		m := &cluster.Map{Partitions: 1}
		r.view.Store(&View{Map: m, SlotMap: m.SlotMap(), Leaders: newLeaders("self", 1, zeroClock)})
		read.Call.ReadAny, read.Deadline = true, time.Minute.Nanoseconds()
		r.Route(read)
		require.Equal(t, asked, replicas.asked, "standby: %t", isStandby)
	}
}

// newDrivenRouter returns a router whose timers and clock are the driver's.
func newDrivenRouter(driver interface {
	service.Scheduler
	replica.Clock
}) *Router {
	rt := service.NewRuntime(driver)
	rt.Clock = driver
	return &Router{rt: rt, stalls: new(stall.Tracker)}
}

func newRead() *replica.Request {
	args := [][]byte{[]byte("GET"), []byte("k")}
	return &replica.Request{Call: command.NewCall(catalog.Commands.Executable(args), args, 2)}
}
