package sim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Standby describes a run with two clusters, which exchange their roles again and again. Such a run needs a synctest bubble.
type Standby struct {
	// Machines and Replicas describe the second cluster.
	Machines, Replicas int
	// Bucket and Direct are the ways in which the clusters reach each other. At least one is set.
	Bucket, Direct bool
	// MaxLoss sets maxLoss to its minimum.
	MaxLoss bool `json:",omitempty"`
	// Steady omits the switchovers during the faults.
	Steady bool `json:",omitempty"`
	// Failover, if set, is the reason for a failover that ends the run; see loseRegion.
	Failover string `json:",omitempty"`
}

// StandbyResult is what a run with two clusters has exercised.
type StandbyResult struct {
	Switchovers, Failovers int
	TookCopy               bool           // a standby has taken a new copy
	StaleReads             int            // that a standby has answered
	StepCrashes            map[string]int // by the step after which a manager has crashed
}

// RandomStandby derives a configuration with two clusters from seed.
func RandomStandby(seed uint64) Config {
	c, random := Random(seed), rand.New(rand.NewPCG(seed, 0x57a2db))
	c.Loads, c.Interval, c.Cuts, c.Segment = nil, false, false, 0
	c.FaultEvery += 500 * time.Millisecond // a switchover needs both clusters at once
	if c.Splits = random.IntN(2) == 0; c.Splits {
		c.Merges, c.Partitions = true, min(c.Partitions, 2)
	}
	c.Fewest = c.Splits && seed%3 != 0
	ways, replicas := random.IntN(3), []int{1, 2, 3, 3, 3}[random.IntN(5)]
	c.Standby = &Standby{
		Machines: replicas + random.IntN(2), Replicas: replicas, Bucket: ways != 0, Direct: ways != 1,
		MaxLoss: random.IntN(3) == 0, Failover: []string{"", "", "", "", falseAlarm, regionDown, regionCut, regionCut}[random.IntN(8)],
		Steady: random.IntN(4) == 0,
	}
	return c
}

// pair is a primary and its standby.
type pair struct {
	*engine
	config  Config
	sites   [2]*site
	objects objectStore
	// backups, if it has a location, replaces the backup settings that the standby needs.
	backups cluster.Backups
	load    *pairLoad
	admin   *administrator
	result  StandbyResult
	// promoted is the cluster that has last begun to become the primary, and promotions counts those changes.
	promoted   *site
	promotions int
	// mayLoseLog is set after a fault that lets a primary delete entries before the standby has them.
	mayLoseLog bool
	// crashAfter holds the faults that wait for a step of replication.
	crashAfter []Fault
}

// site is one of the clusters of a pair.
type site struct {
	*world
	pair    *pair
	restore *cluster.Restore // how the cluster was created, if as a standby
	phase   string           // in the last record that it has stored
	bucket  bucketFaults
	// bucketRequests describes the cluster's requests to the bucket.
	bucketRequests []string
	// cutUntil is when packets to the other cluster pass again.
	cutUntil int64
}

func (s *site) other() *site { return s.pair.sites[1-slices.Index(s.pair.sites[:], s)] }

// anyMachine returns a random member of the cluster.
func (s *site) anyMachine() *machine {
	members := slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m.removed })
	return members[s.random("load balancer").IntN(len(members))]
}

// follow returns where the cluster finds the other one.
func (s *site) follow() (f cluster.Follow) {
	if s.pair.config.Standby.Bucket {
		f.Location.URL = "s3://simulated"
	}
	if s.pair.config.Standby.Direct {
		f.Address = "http://" + s.other().name + ".invalid"
	}
	return f
}

// configure adds replication to the desired state. s may be nil.
func (s *site) configure(spec *coordinator.Spec) {
	if s == nil {
		return
	}
	spec.Restore, spec.Settings.Follow = s.restore, s.follow()
	if s.pair.config.Standby.Bucket {
		spec.Settings.Backups = cluster.Backups{Location: spec.Settings.Follow.Location, LogSeconds: 1}
	}
	spec.Settings.Backups = cmp.Or(s.pair.backups, spec.Settings.Backups)
	if s.pair.config.Standby.MaxLoss {
		spec.Settings.MaxLossSeconds = int(cluster.MinMaxLoss.Seconds()) + s.pair.backups.LogSeconds
	}
}

// newPair starts the machines of two clusters.
func newPair(c Config, e *engine) *pair {
	p := &pair{engine: e, config: c, objects: objectStore{}, result: StandbyResult{StepCrashes: map[string]int{}}}
	e.bridge = &bridge{e: e}
	e.bridge.tick()
	second := c
	second.Machines, second.Replicas = c.Standby.Machines, c.Standby.Replicas
	p.sites = [2]*site{{world: newWorld(c, e, "east"), pair: p}, {world: newWorld(second, e, "west"), pair: p}}
	p.promoted, p.load, p.admin = p.sites[0], &pairLoad{pair: p}, &administrator{pair: p, standby: p.sites[1], timeline: 1}
	for _, s := range p.sites {
		s.site = s
		s.startMachines()
		s.oracle.watch()
	}
	return p
}

// runPair is Run for two clusters.
func runPair(c Config, e *engine) Result {
	p := newPair(c, e)
	p.sites[0].startOperator("operator")
	p.load.start()
	if c.Tiering {
		p.sites[0].nextBallast(0, &p.load.stopped)
		p.sites[1].nextBallast(0, &p.load.stopped)
	}
	p.createStandby(p.sites[1])

	begin := time.Duration(e.now) - warmUp
	for _, s := range p.sites {
		s.config.Duration = begin + c.Duration
	}
	for _, f := range c.Faults {
		f.At += begin
		e.at(int64(f.At), nil, func() { p.inject(f) })
	}
	p.admin.start(c.Duration - warmUp)
	e.runUntil(int64(begin + c.Duration))
	p.finish()

	r := Result{Config: c, Failure: e.failure, Standby: p.result, Merges: p.promoted.slotMap().Merges()}
	p.load.count(&r)
	p.load.stopped, p.admin.stopped = true, true
	for _, s := range p.sites {
		r.Faults, r.Pauses, r.Checks = r.Faults+s.faults, r.Pauses+s.pauses, r.Checks+s.oracle.checks
		s.drain()
	}
	r.Trace, r.Simulated, r.Events = e.trace.Sum64(), time.Duration(e.now), e.count
	return r
}

// createStandby creates the second cluster, and waits until it follows the first.
func (p *pair) createStandby(s *site) {
	follow := s.follow()
	request := cluster.RestoreRequest{Standby: true, Location: follow.Location, Address: follow.Address}
	find := func(ctx context.Context, m *managers) (*cluster.FoundBackup, error) {
		return m.backups.FindBackup(ctx, request)
	}
	if found := insist(s, "find the primary", find); found != nil {
		s.restore = &found.Restore
		s.startOperator("operator")
		insist(s, "create the standby", s.action(cluster.ActionWait, 0))
	}
}

// finish ends the faults, waits until replication has recovered, and checks the results.
func (p *pair) finish() {
	p.crashAfter = nil
	for _, s := range p.sites {
		s.endFaults()
		s.bucket, s.cutUntil = bucketFaults{}, 0
	}
	if p.await("complete a promotion", p.admin.pending); p.admin.failover == nil {
		p.admin.begin(cluster.ActionSwitchover)
		p.await("complete the last switchover", p.admin.pending)
	}
	primary, other := p.admin.standby.other(), p.admin.standby
	p.await("recover", func() string { return cmp.Or(primary.oracle.unhealthyReason(), other.oracle.unhealthyReason()) })
	since := p.now
	p.await("accept a write", func() string { return p.load.awaitWrite(primary, since) })
	p.load.stopped = true
	p.runUntil(p.now + int64(5*time.Second))
	if p.admin.failover == nil {
		p.admin.checkVerified(insist(other, "verify the standby", other.action(cluster.ActionVerify, 0)))
	}
	for _, s := range p.sites {
		s.awaitConvergence()
		s.checkAnswered()
	}
	if names := p.objects.rollbacks(); len(names) > 0 {
		p.fail("no volume was rolled back, but the bucket has %v", names)
	}
	if p.admin.failover != nil {
		p.checkFailover(other, primary, p.admin.failover)
	} else if h := p.load.readHistory(primary, func(*pairOp) bool { return true }); h != nil {
		h.check()
	}
}

// await runs the simulation until pending returns "", and fails if that takes too long. It restarts the machines that are down.
func (p *pair) await(goal string, pending func() string) {
	for end := p.now + int64(recoveryTimeout); p.failure == nil; p.runUntil(p.now + int64(100*time.Millisecond)) {
		for _, s := range p.sites {
			s.restartAll()
		}
		why := pending()
		if why == "" {
			return
		}
		if p.now > end {
			p.fail("the clusters do not %s within %v: %s\n%v\n%v", goal, recoveryTimeout, why, p.sites[0], p.sites[1])
		}
	}
}

// status returns the state of replication that the cluster's nodes report, or nil.
func (s *site) status() (best *cluster.StandbyStatus) {
	for _, m := range s.machines {
		if n := m.running(); n != nil && n.Role().Status().IsBetterThan(best) {
			best = n.Role().Status()
		}
	}
	return best
}

// String describes the cluster in a failure.
func (s *site) String() string {
	return fmt.Sprintf("%s: %+v; %s; blocked: %v", s.name, s.status(), cmp.Or(s.oracle.unhealthyReason(), "healthy"), s.blocked())
}
