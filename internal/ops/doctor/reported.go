package doctor

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// reported returns the findings of the operator or the coordinator, with advice.
func (ch *checker) reported() (found []health.Finding) {
	allUp := !slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return !n.Up() })
	for _, f := range ch.o.Blocked {
		f.Message = f.Line() // so that the user can look the reason up
		switch {
		case health.IsPlanned(f.Reason):
			f.Problem = false
		case allUp && (f.Reason == health.PartitionsUnavailable || f.Reason == health.Unavailable):
			f = ch.commands.Advise(f.In(health.Electing))
		default:
			f = ch.commands.Advise(f)
		}
		found = append(found, f)
	}
	return found
}

// connectGrace is how long a node that has just started may take to connect to its peers.
const connectGrace = 10 * time.Second

// checkNodeReports adds the findings of health.Check.
func (ch *checker) checkNodeReports() {
	o := health.Observation{HoldFormat: ch.o.Desired.HoldFormat}
	m := ch.o.Map()
	if m != nil {
		o.Format = m.Format()
	}
	var settled []*cluster.NodeStatus
	for _, n := range ch.o.Nodes {
		o.Nodes = append(o.Nodes, health.Node{Name: n.Name, Status: n.Status})
		if n.Up() && ch.o.At.Sub(time.UnixMilli(int64(n.Status.Started))).Abs() > connectGrace {
			settled = append(settled, n.Status)
		}
	}
	o.BrokenLinks = cluster.BrokenLinks(settled)
	for _, f := range health.Check(o, ch.commands) {
		if health.IsPermanent(f.Reason) {
			f.Message = f.Line() // so that the user can look the reason up
		}
		ch.findings = append(ch.findings, f)
	}
}
