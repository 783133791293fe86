package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// manualClock is a Clock that only the test advances.
type manualClock struct{ mono, slept int64 }

func (c *manualClock) Monotonic() int64           { return c.mono }
func (c *manualClock) WallMillis() int64          { return c.mono / 1e6 }
func (c *manualClock) Both() (int64, int64)       { return c.mono, c.mono + c.slept }
func (c *manualClock) advance(d time.Duration)    { c.mono += d.Nanoseconds() }
func (c *manualClock) moveTo(d time.Duration)     { c.mono = d.Nanoseconds() }
func (c *manualClock) leaseValid(r *Replica) bool { _, ok := r.lease.begin(c.mono); return ok }
func newTestLeader(config cluster.Config) (*Replica, *manualClock) {
	c := &manualClock{}
	c.moveTo(time.Hour)
	r := &Replica{member: member{
		id: 1, clock: c, timing: DefaultTiming(), leading: true, raftTerm: 3, appliedTerm: 3,
		config: config, settings: cluster.DefaultSettings(),
	}}
	r.lease = lease{member: &r.member, acked: map[uint64]int64{}}
	return r, c
}

func TestLeaseNeedsQuorumAndExpiresBeforeVotes(t *testing.T) {
	r, c := newTestLeader(threeVoters())
	r.lease.renew(c.mono)
	require.False(t, c.leaseValid(r), "no voter has responded")

	sent := c.mono
	c.advance(200 * time.Millisecond) // response latency
	r.lease.acknowledge(2, sent)
	require.True(t, c.leaseValid(r), "two of three voters have responded")

	// A voter may vote leaseDuration after it heard this leader, which was at sent or later. Its clock may run a tenth
	// faster.
	fastest := time.Duration(float64(r.timing.leaseDuration()) * 0.9)
	c.mono = sent
	c.advance(fastest - time.Millisecond)
	require.True(t, c.leaseValid(r))
	c.advance(time.Millisecond)
	require.False(t, c.leaseValid(r), "the lease starts when the heartbeat is sent, not at its response")
}

func TestJointLeaseNeedsBothQuorums(t *testing.T) {
	config := threeVoters()
	config.Outgoing = config.Voters
	config.Voters = []cluster.Replica{{ID: 1, Node: "a"}, {ID: 4, Node: "d"}, {ID: 5, Node: "e"}}
	r, c := newTestLeader(config)
	r.lease.acknowledge(2, c.mono)
	require.False(t, c.leaseValid(r), "only the old voters' quorum")
	r.lease.acknowledge(4, c.mono)
	require.True(t, c.leaseValid(r))

	r, c = newTestLeader(config)
	r.lease.acknowledge(4, c.mono)
	require.False(t, c.leaseValid(r), "only the new voters' quorum")
	r.lease.acknowledge(3, c.mono)
	require.True(t, c.leaseValid(r))
}

func TestTwoVoterLeaseNeedsBothVoters(t *testing.T) {
	r, c := newTestLeader(InitialConfig([]cluster.Replica{{ID: 1, Node: "a"}, {ID: 2, Node: "b"}}))
	r.lease.renew(c.mono)
	require.False(t, c.leaseValid(r))
	r.lease.acknowledge(2, c.mono)
	require.True(t, c.leaseValid(r))
}

func TestNoLeaseBeforeCurrentTermIsApplied(t *testing.T) {
	r, c := newTestLeader(threeVoters())
	r.appliedTerm = 2
	r.lease.acknowledge(2, c.mono)
	require.False(t, c.leaseValid(r), "the previous leader's writes may not be applied yet")
}

func TestNoLeaseAfterTransferInSameTerm(t *testing.T) {
	r, c := newTestLeader(threeVoters())
	r.lease.acknowledge(2, c.mono)
	r.lease.relinquish()
	c.advance(time.Millisecond)
	r.lease.acknowledge(3, c.mono)
	require.False(t, c.leaseValid(r), "MsgTimeoutNow may still be in flight")
}

func TestLeaseChangeInvalidatesRead(t *testing.T) {
	r, c := newTestLeader(threeVoters())
	r.lease.acknowledge(2, c.mono)
	check, ok := r.lease.begin(c.mono)
	require.True(t, ok)
	require.True(t, r.lease.stillValid(check, c.mono, c.mono))

	// The reader was paused after the first check, while the lease was lost and regained.
	r.lease.revoke()
	r.lease.acknowledge(3, c.mono)
	require.True(t, c.leaseValid(r))
	require.False(t, r.lease.stillValid(check, c.mono, c.mono))

	// The reader was paused for longer than the lease.
	check, _ = r.lease.begin(c.mono)
	c.advance(time.Second)
	require.False(t, r.lease.stillValid(check, c.mono, c.mono))
}

// TestLeaseEndsDuringSuspend covers a suspension during which the monotonic clock stops.
func TestLeaseEndsDuringSuspend(t *testing.T) {
	r, c := newTestLeader(threeVoters())
	sent := c.mono
	r.lease.acknowledge(2, sent)
	check, ok := r.lease.begin(c.mono)
	require.True(t, ok && r.lease.stillValid(check, c.mono, c.mono))

	c.slept -= time.Minute.Nanoseconds()
	monotonic, wall := c.Both()
	require.False(t, r.lease.stillValid(check, monotonic, wall), "even if the clock was set back in the meantime")
	c.slept += (time.Minute + time.Second).Nanoseconds()
	monotonic, wall = c.Both()
	require.False(t, r.lease.stillValid(check, monotonic, wall), "immediately after the resume")
	r.lease.checkClocks()
	c.advance(time.Millisecond)
	r.lease.acknowledge(3, sent)
	require.False(t, c.leaseValid(r), "a response to a heartbeat from before the suspend")
	r.lease.acknowledge(3, c.mono)
	require.True(t, c.leaseValid(r))
}
