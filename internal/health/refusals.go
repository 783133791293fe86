package health

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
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
