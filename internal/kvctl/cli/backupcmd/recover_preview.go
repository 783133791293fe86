package backupcmd

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// preview prints the plan, what it may lose, and where newer data may be.
func (r *recovery) preview(ctx context.Context, o *target.Observation) {
	partitions := len(o.Partitions())
	r.printf("%d of %s without a quorum would continue from these replicas:", len(r.plan.Survivors), units.Plural(partitions, "partition"))
	r.printSurvivors()
	r.printf("\nWhat may be lost:")
	r.printf("- Acknowledged writes that these replicas have not received. A replica that was in sync lacks at most the last moments.")
	if partitions > 1 {
		r.printf("- Part of a transaction across partitions that committed in those moments.")
	}
	if len(r.plan.Abandoned) > 0 {
		r.printAbandoned()
	}
	if o.Map().Settings.Backups.Location.URL != "" {
		r.printArchive(ctx)
	}
	// A node that has restarted without a quorum does not know whether there is a standby.
	if s := o.Standby(); s.IsConfirmed() && s.Role == cluster.Standby {
		r.printf("\nThis cluster is a standby. If its primary is intact, create the standby again instead.")
		return
	}
	r.printf("\nIf this cluster has a standby, run standby status there. If its consistent point is later than the last write above, " +
		"failing over may lose less. A standby that is ahead cannot continue from its data after this recovery.")
}

// printSurvivors prints a line for each node that has survivors.
func (r *recovery) printSurvivors() {
	byNode := map[string][]*cluster.ReplicaStatus{}
	for i, s := range r.plan.Survivors {
		byNode[s.MemberSlot] = append(byNode[s.MemberSlot], &r.plan.Survivors[i].Replica)
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		var ids []uint32
		var keys uint64
		var newest cluster.Millis
		for _, replica := range byNode[node] {
			ids, keys, newest = append(ids, replica.Partition), keys+replica.Keys, max(newest, replica.Newest)
		}
		line := fmt.Sprintf("  %s: %s (%s), %s", node, units.Plural(len(ids), "partition"), units.List(ids, ", "), units.Plural(keys, "key"))
		if newest != 0 {
			line += ", last write at " + time.UnixMilli(int64(newest)).UTC().Format("2006-01-02 15:04:05.000 MST")
		}
		r.printf("%s", line)
	}
}

func (r *recovery) printAbandoned() {
	var all, down []string
	for _, m := range r.plan.Abandoned {
		if all = append(all, m.Name); m.State != cluster.MemberLost {
			down = append(down, m.Name)
		}
	}
	slices.Sort(all)
	slices.Sort(down)
	r.printf("\nThe cluster would never use the old volumes of %s again, even if they come back.", strings.Join(slices.Compact(all), ", "))
	if len(down) > 0 {
		r.printf("Not responding, but not known to be lost: %s. If they can return, wait for them: that loses nothing. Otherwise make sure "+
			"that they are stopped, because clients that still reach them could write there.", strings.Join(down, ", "))
	}
}

func (r *recovery) printArchive(ctx context.Context) {
	done := display.ShowProgress(os.Stderr, func() string { return "comparing the replicas with the backup location" })
	ahead, err := target.AheadInArchive(ctx, r.target, r.plan.Survivors)
	done()
	switch {
	case err != nil:
		r.printf("\nThe backup location may have later writes, but cannot be read: %v", err)
	case len(ahead) > 0:
		r.printf("\nThe backup location has later writes for %s (%s), so a restore may lose less. They remain restorable to a "+
			"separate cluster after this recovery, until their backup expires.", units.Plural(len(ahead), "partition"), units.List(ahead, ", "))
	default:
		r.printf("\nThe backup location has no write that these replicas lack.")
	}
}
