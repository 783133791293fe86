package sim

import (
	"strings"
	"time"
)

// The faults of a disk that returns no errors.
const (
	slowDisk = "slow disk"
	hungDisk = "hung disk"
)

// hangPoll is how soon a hung disk continues after its fault has ended.
const hangPoll = 50 * time.Millisecond

// addHungDisks makes half of the slow disks in a schedule hang.
func addHungDisks(faults []Fault) {
	for i, f := range faults {
		if f.Kind == slowDisk && f.N%2 == 1 {
			faults[i].Kind = hungDisk
		}
	}
}

// Availability is how well the cluster has served the calls that began after the warm-up.
type Availability struct {
	// Failures has the replies of the calls that timed out.
	Failures []string
	// Slowest is the duration of the slowest call that succeeded.
	Slowest time.Duration
	// Term is the last term of partition 0.
	Term uint64
}

func (w *world) availability() (a Availability) {
	for _, o := range w.clients.ops {
		switch {
		case o.call < int64(warmUp), strings.Contains(o.reply, "not part of a cluster yet"): // such a node is not ready
		case o.outcome == answered:
			a.Slowest = max(a.Slowest, time.Duration(o.ret-o.call))
		case o.outcome == unknown || strings.HasPrefix(o.reply, "-CLUSTERDOWN"):
			a.Failures = append(a.Failures, time.Duration(o.call).String()+" "+strings.Join(o.args, " ")+": "+o.reply)
		}
	}
	for _, m := range w.machines {
		n := m.running()
		if n != nil && len(n.Replicas()) > 0 && n.Replicas()[0].Partition() == 0 {
			a.Term = max(a.Term, n.Replicas()[0].Status().Term)
		}
	}
	return a
}
