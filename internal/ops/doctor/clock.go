package doctor

import (
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// checkTime compares the cluster's time with this machine's, because nodes notice only the clocks that disagree with each other.
func (ch *checker) checkTime() {
	report := ch.note // several nodes are more likely to be right than this machine
	if len(ch.o.Nodes) == 1 {
		report = ch.problem
	}
	for i := range ch.o.Nodes {
		n := &ch.o.Nodes[i]
		if n.Status == nil || n.Status.Clock.Lead(ch.o.At).Abs() <= cluster.MaxOutsideSkew {
			continue
		}
		situation := health.ClocksDiffer
		if n.Status.Clock.IgnoresBetterClock(ch.o.At) {
			situation = health.ClockCorrected
		}
		report(situation, "node %s has the time %s, but this machine has %s", n.Name,
			time.UnixMilli(int64(n.Status.Clock.Now)).UTC().Format(time.RFC3339), ch.o.At.UTC().Format(time.RFC3339))
		return
	}
}
