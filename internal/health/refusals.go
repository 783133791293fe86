package health

import (
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// checkReplaced reports an original that refuses writes because a copy has taken over.
func (o Observation) checkReplaced(commands Commands) []Finding {
	var origins []*cluster.OriginStatus
	for _, n := range o.Nodes {
		if n.Status != nil {
			origins = append(origins, n.Status.Origin)
		}
	}
	hold := cluster.Hold(origins)
	if hold == nil || hold.Reason != cluster.BackupReplaced {
		return nil
	}
	return []Finding{outagef(Replaced, "%s", strings.ReplaceAll(hold.Message, "kvctl ", commands.Program))}
}

// checkMaxLoss reports a primary that refuses writes because its standby does not confirm them.
func (o Observation) checkMaxLoss() []Finding {
	var status *cluster.StandbyStatus
	for _, n := range o.Nodes {
		if n.Status != nil && n.Status.Standby.IsBetterThan(status) {
			status = n.Status.Standby
		}
	}
	if status == nil || !status.MaxLossExceeded {
		return nil
	}
	return []Finding{outagef(MaxLossExceeded, "writes fail with NOREPLICAS, because the standby has not confirmed the last %d s",
		status.MaxLossSeconds)}
}

// checkPause reports the nodes whose clients cannot write because of CLIENT PAUSE.
func (o Observation) checkPause() []Finding {
	var paused []string
	var longest int64
	for _, n := range o.Nodes {
		if n.Status != nil && n.Status.PausedMillis > 0 {
			paused = append(paused, n.Name)
			longest = max(longest, n.Status.PausedMillis)
		}
	}
	if len(paused) == 0 {
		return nil
	}
	// The message omits the exact time, because a condition that changes every second causes a write to the API server each time.
	minutes := int((time.Duration(longest)*time.Millisecond-1)/time.Minute) + 1
	return []Finding{outagef(ClientsPaused, "CLIENT PAUSE delays all writes through %s for up to %s", units.List(paused, ", "),
		units.Plural(minutes, "more minute"))}
}
