package walltime

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// connectWait is how long a node that has just started waits for a peer to connect. That delays only partitions with one replica.
const connectWait = 2 * time.Second

// Config connects a Clock to its node.
type Config struct {
	Runtime  *service.Runtime
	Mux      *peer.Mux
	Router   Router
	Replicas service.Replicas
}

// Router provides the cluster map.
type Router interface {
	// Map returns nil before the node has joined a cluster.
	Map() *cluster.Map
	CheckClusterID(id string) error
}

// Clock is a node's time. It is a replica.DualClock, a replica.TimeKeeper and a service.Service, and is safe for concurrent use.
type Clock struct {
	service.Base
	system    replica.Clock
	suspended func() time.Duration
	state     atomic.Pointer[state]

	config  Config
	sampler *sampler

	// The remaining fields are owned by Tick.

	slept     time.Duration // the last result of suspended
	holdUntil int64         // monotonic end of stepHold
}

// state is the result of a tick.
type state struct {
	choice
	system time.Duration // the offset of the system clock
	// skew is how far the system clock is ahead of the others, or 0 if it agrees with them.
	skew time.Duration
	// hasVote is false while a step of the system clock is ignored.
	hasVote bool
	// isAsking is set from a start or a step until a peer has confirmed the choice, or all have answered. The node then waits for
	// those that are not in answered: until connectBy for all, and afterwards for those that are connected.
	isAsking  bool
	answered  []cluster.NodeID
	connectBy int64
}

// New returns a Clock that follows the system clock until Attach is called. suspended returns the total time for which the machine is
// known to have been suspended. It may be nil.
func New(system replica.Clock, suspended func() time.Duration) *Clock {
	if suspended == nil {
		suspended = func() time.Duration { return 0 }
	}
	c := &Clock{system: system, suspended: suspended, slept: suspended()}
	now, wall := replica.ReadBoth(system)
	offset := time.Duration(wall - now)
	c.holdUntil = now
	c.state.Store(&state{
		choice: choice{offset: offset}, system: offset, hasVote: true, isAsking: true, connectBy: now + connectWait.Nanoseconds(),
	})
	return c
}

// Attach registers the Clock's request. It must be called before the node runs.
func (c *Clock) Attach(config Config) {
	c.config = config
	c.sampler = &sampler{rt: config.Runtime, mux: config.Mux, peers: map[cluster.NodeID]*sample{}}
	config.Mux.Handle(request, c.answer)
}

// Monotonic implements replica.Clock.
func (c *Clock) Monotonic() int64 { return c.system.Monotonic() }

// WallMillis implements replica.Clock.
func (c *Clock) WallMillis() int64 {
	_, wall := c.Both()
	return wall / 1e6
}

// Now returns the node's time, without a monotonic reading.
func (c *Clock) Now() time.Time { return time.UnixMilli(c.WallMillis()) }

// Both implements replica.DualClock.
func (c *Clock) Both() (monotonic, wall int64) {
	monotonic, wall = replica.ReadBoth(c.system)
	return monotonic, c.state.Load().correct(monotonic, wall)
}

// Correct implements replica.TimeKeeper.
func (c *Clock) Correct(monotonic, wall int64) (corrected int64, isChecked bool) {
	if corrected, isChecked = c.At(monotonic, wall); !isChecked {
		c.config.Runtime.WakeHousekeeping()
	}
	return corrected, isChecked
}

// At is like Correct, but does not hurry the check.
func (c *Clock) At(monotonic, wall int64) (corrected int64, isChecked bool) {
	s := c.state.Load()
	return s.correct(monotonic, wall), !s.isStep(monotonic, wall) && (!s.isAsking || !c.awaitsPeer(s, monotonic))
}

func (s *state) correct(monotonic, wall int64) int64 {
	if s.source == fromSystem && !s.isStep(monotonic, wall) {
		return wall
	}
	return monotonic + s.offset.Nanoseconds()
}

// isStep reports whether a reading shows that the system clock has stepped since the tick.
func (s *state) isStep(monotonic, wall int64) bool {
	return (time.Duration(wall-monotonic) - s.system).Abs() > Tolerance
}

func (c *Clock) awaitsPeer(s *state, now int64) bool {
	return slices.ContainsFunc(c.config.Mux.Peers(), func(id cluster.NodeID) bool {
		return !slices.Contains(s.answered, id) && (now < s.connectBy || c.config.Mux.Linked(id))
	})
}

// Tick implements service.Service.
func (c *Clock) Tick(int64) {
	before := c.state.Load()
	s, slept := *before, c.suspended()
	now, wall := replica.ReadBoth(c.system)
	if missed := slept - c.slept; missed > Tolerance/2 {
		s.offset, s.system = s.offset+missed, s.system+missed
		c.sampler.forget()
	}
	if c.slept = slept; s.isStep(now, wall) {
		s.isAsking, c.holdUntil = true, now+stepHold.Nanoseconds()
		c.sampler.forget()
	}
	c.sampler.poll(now)

	e := evidence{system: time.Duration(wall - now), hasStepped: now < c.holdUntil}
	if e.peers, s.answered = c.sampler.results(now); !s.isEstablished {
		m := c.config.Router.Map()
		e.log, s.isEstablished = time.Duration(c.logTime()*1e6-now), m != nil && len(m.Members) == 1
	}
	s.choice, s.system = s.choose(e), e.system
	s.hasVote, s.skew = s.source == fromSystem || !e.hasStepped, skewOf(s.choice, e)
	if s.isEstablished && (len(within(e.peers, s.offset, Tolerance)) > 0 || len(s.answered) == len(c.config.Mux.Peers())) {
		s.isAsking = false
	}
	c.state.Store(&s)
	c.logChange(before, &s)
}

// skewOf returns state.skew.
func skewOf(c choice, e evidence) time.Duration {
	switch {
	case c.source != fromSystem:
		return e.system - c.offset
	case len(e.peers) > 0 && len(within(e.peers, e.system, Tolerance)) == 0:
		return e.system - median(e.peers)
	}
	return 0
}

func (c *Clock) logChange(before, after *state) {
	logger := c.config.Runtime.Logger
	switch wasIgnored, isIgnored := before.source != fromSystem, after.source != fromSystem; {
	case isIgnored && !wasIgnored:
		logger.Warn("ignoring the system clock, which has stepped or disagrees with the other nodes", "ahead", after.skew.Round(time.Millisecond))
	case wasIgnored && !isIgnored:
		logger.Info("using the system clock again", "step", (after.offset - before.offset).Round(time.Millisecond))
	}
}

func (c *Clock) answer(from cluster.NodeID, req *transport.ForwardRequest) bool {
	var reply []byte
	now, wall := replica.ReadBoth(c.system)
	if s := c.state.Load(); s.hasVote && !s.isStep(now, wall) {
		reply = binary.LittleEndian.AppendUint64(nil, uint64(wall))
	}
	c.config.Mux.Reply(from, req.ID, reply)
	return true
}
