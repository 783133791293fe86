package sim

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
)

// The faults that only a pair of clusters has.
const (
	bucketUnreachable = "unreachable bucket"
	bucketSlow        = "slow bucket"
	bucketFailing     = "failing bucket"
	clustersCut       = "cut between the clusters"
	stepCrash         = "crash after a step"
)

// replicationSteps are the values of Fault.Step, in the order of a switchover. A record that begins a phase is named after it, and
// "last" marks the steps with the last point of a timeline.
var replicationSteps = []string{
	"point", "stage", "record", "apply", "record closing", "fence", "record handedOver", "last point", "last record", "record promoting",
	"open", "record primary", "record demoting", "follow", "record standby", "discard",
}

// maxClockJump, in seconds, keeps the clocks within half a minute of each other, which following the archived log promptly needs.
const maxClockJump = 8

// spreadFaults distributes a schedule over both clusters, and mixes in the faults that only a pair has.
func spreadFaults(seed uint64, faults []Fault) {
	random := rand.New(rand.NewPCG(seed, 0x5b4ead))
	kinds := []string{bucketUnreachable, bucketSlow, bucketFailing, clustersCut, clustersCut, stepCrash, stepCrash, stepCrash}
	for i := range faults {
		f := &faults[i]
		if f.OnStandby = random.IntN(2) == 0; random.IntN(3) == 0 {
			f.Kind, f.Merge = kinds[random.IntN(len(kinds))], 0
		}
		if f.Kind == "wall clock jump" {
			f.N = 3600 - maxClockJump + f.N%(2*maxClockJump)
		}
		if f.Kind == stepCrash {
			f.Step = replicationSteps[random.IntN(len(replicationSteps))]
		}
	}
}

func (p *pair) inject(f Fault) {
	s, until := p.promoted, p.now+int64(2*f.For)
	if f.OnStandby {
		s = s.other()
	}
	switch f.Kind {
	case stepCrash:
		p.crashAfter = append(p.crashAfter, f)
		return
	case bucketUnreachable:
		s.bucket.unreachableUntil = max(s.bucket.unreachableUntil, until)
	case bucketSlow:
		s.bucket.slowUntil = until
	case bucketFailing:
		s.bucket.failingUntil = until
	case clustersCut:
		for _, from := range []*site{s, s.other()}[:1+f.N%2] {
			from.cutUntil = max(from.cutUntil, until)
		}
	default:
		p.mayLoseLog = p.mayLoseLog || f.Kind == "full disk"
		s.injectAtMerge(f)
		return
	}
	s.faults++
	p.logf("FAULT %v (%s)", f, s.name)
}

// The reasons for a failover.
const (
	falseAlarm = "false alarm"
	regionDown = "power loss"
	regionCut  = "isolation" // the cluster keeps serving its clients
)

// loseRegion injects the reason for a failover, which lasts until all faults end.
func (s *site) loseRegion(reason string) {
	s.logf("FAULT %s of %s", reason, s.name)
	switch reason {
	case regionDown:
		s.losePower(Fault{For: time.Minute})
	case regionCut:
		s.bucket.unreachableUntil, s.cutUntil, s.other().cutUntil = math.MaxInt64, math.MaxInt64, math.MaxInt64
	}
}

// beginStep notes a call of p's standby manager. The returned function takes the reply, before the manager gets it.
func (s *site) beginStep(p *process, c *command.Call) (completed func(reply []byte)) {
	var step standbysteps.Step
	var record struct {
		Phase string
		Copy  json.RawMessage
	}
	if len(c.Args) != 3 || json.Unmarshal(c.Args[1], &step) != nil {
		return func([]byte) {}
	}
	name, data := string(step.Op), c.Args[2]
	switch {
	case step.Op == standbysteps.Record && json.Unmarshal(data, &record) == nil && record.Phase != s.phase:
		name += " " + record.Phase
	case (step.Op == standbysteps.Point || record.Phase == "standby") && bytes.Contains(data, []byte(`"successor"`)):
		name = "last " + name
	}
	if record.Copy != nil {
		if s.pair.result.TookCopy = true; !s.pair.mayLoseLog {
			s.fail("%s takes a new copy, although no fault has deleted the log", s.name)
		}
	}
	if record.Phase == "promoting" && s.pair.promoted != s {
		s.pair.promoted = s
		s.pair.promotions++
	}
	return func(reply []byte) {
		if reply[0] == '-' {
			return
		}
		if step.Op == standbysteps.Record {
			s.phase = record.Phase
		}
		if i := slices.IndexFunc(s.pair.crashAfter, func(f Fault) bool { return f.Step == name }); i >= 0 {
			f := s.pair.crashAfter[i]
			s.pair.crashAfter = slices.Delete(s.pair.crashAfter, i, i+1)
			s.pair.result.StepCrashes[name]++
			s.logf("%s has completed the step %q", p.m.name, name)
			f.Kind = []string{"crash", "kill", "power loss of all", "isolation"}[f.Peer%4]
			f.Machine, f.N = slices.Index(s.machines, p.m), 2*f.N // with an even number, the power fails at once
			s.after(0, nil, func() { s.world.inject(f) })
		}
	}
}
