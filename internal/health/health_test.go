package health

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

var (
	inKubernetes = Commands{Program: "kubectl kv -n shop ", Namespace: "shop", Object: "kvcluster/demo"}
	local        = Commands{Program: "kvctl "}
	allTables    = []Table{Problems, Notices, Unprotected, Normal, Backups, Restores, Standbys, Situations}
)

// stringConstants returns the values of the string constants in a file that have the given type, or none if that is "".
func stringConstants(t *testing.T, file, typeName string) (values []string) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	require.NoError(t, err)
	for n := range ast.Preorder(parsed) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			continue
		}
		declared := ""
		if ident, ok := spec.Type.(*ast.Ident); ok {
			declared = ident.Name
		}
		literal, ok := spec.Values[0].(*ast.BasicLit)
		if ok && declared == typeName && spec.Names[0].IsExported() {
			value, err := strconv.Unquote(literal.Value)
			require.NoError(t, err)
			values = append(values, value)
		}
	}
	require.NotEmpty(t, values, "have the reasons of %s moved?", file)
	return values
}

func TestEveryReasonHasARow(t *testing.T) {
	for file, typeName := range map[string]string{
		"reasons.go":                            "",
		"table_situations.go":                   "",
		"../kv/cluster/coordinator/decision.go": "Reason",
		"../kv/cluster/backup.go":               "BackupReason",
		"../kv/cluster/origin.go":               "BackupReason",
		"../kv/cluster/standby.go":              "StandbyReason",
	} {
		for _, reason := range stringConstants(t, file, typeName) {
			require.NotNil(t, lookup(reason), "%s of %s", reason, file)
		}
	}
}

func TestNoSituationIsAlsoAReason(t *testing.T) {
	for i, row := range Situations {
		require.Same(t, &Situations[i], lookup(row.Reason), row.Reason)
	}
}

func TestNoRowIsShadowedInItsTable(t *testing.T) {
	for _, table := range allTables {
		for i, row := range table {
			for _, reason := range append([]string{row.Reason}, row.Also...) {
				require.Equal(t, i, table.index(reason), reason)
			}
		}
	}
}

func TestAdviceIsPlainText(t *testing.T) {
	onlyInKubernetes := []string{PodChanging, ClaimUnbound, MachineDown, MachineCordoned, ToolCutOff}
	for _, table := range allTables {
		for _, row := range table {
			require.NotRegexp(t, "PROGRAM|KUBECTL|OBJECT|[`\\[]", inKubernetes.Advice(row.Reason, table))
			if !slices.Contains(onlyInKubernetes, row.Reason) {
				require.NotRegexp(t, "PROGRAM|KUBECTL|OBJECT|[`\\[]|kubectl", local.Advice(row.Reason, table))
			}
		}
	}
	require.Equal(t, "reattach a volume or restore a backup; if you do not need the data, start over; see ringkv's "+
		"docs/operate/restore.md#restore-under-the-same-name and docs/operate/delete.md#start-over-with-the-same-name", local.Advice(DataLost))
	require.Equal(t, "set a newer spec.image: kubectl -n shop edit kvcluster/demo", inKubernetes.Advice(ImageTooOld))
}

func TestAdviceDependsOnTheTopic(t *testing.T) {
	damaged := string(cluster.BackupDamaged)
	require.Contains(t, local.Advice(damaged, Backups), "kvctl backup now")
	require.NotContains(t, local.Advice(damaged), "backup now", "a cluster that waits for its restore has nothing to back up")
}

// A volume that a reason is about may be the last one with some data.
func TestOnlyReviewedAdviceGivesUpData(t *testing.T) {
	reviewed := []string{
		DataLost, "QuorumLost", "FailoverRefused", "PrimaryUnreachable", // they name the loss
		VolumeAbandoned, "CopiesDiffer", // the data is no longer used, or is still in the backup
		ReplicasColocated, // replacevolume waits until all other replicas are in sync
		"SwitchingOver",   // the former primary has all writes
		// Situations:
		MajorityDown, MajorityGone, // recover shows the loss first
		NodeAbandoned,
		// Both commands refuse unless the other replicas have a quorum.
		ProcessExited, PodSilent, MachineDeleted, VolumeMachineDown, MachineCordoned, DrainBlocked,
	}
	const givesUp = `replacevolume|emptymachine|PROGRAM recover|start over|start-over|fail ?over|fail-over|empty volume|directory away`
	for _, row := range slices.Concat(allTables...) {
		if !slices.Contains(reviewed, row.Reason) {
			require.NotRegexp(t, givesUp, row.Advice+row.Local, row.Reason)
		}
	}
}

func TestFromLineInvertsLine(t *testing.T) {
	for _, f := range []Finding{Problemf(DataLost, "n1: gone; NotOurs: too"), Problemf("", "load the cluster record: no such file")} {
		require.Equal(t, f, FromLine(f.Line()))
	}
}

func TestMergeHasEachReasonOnceAndHidesNoProblem(t *testing.T) {
	reported := []Finding{
		Problemf(Unavailable, "reported"), Problemf(ReplicasColocated, "reported"), Problemf(NotOurs, "reported"), Problemf("", "reported"),
	}
	own := []Finding{Problemf(PartitionsUnavailable, "own"), Notef(ReplicasColocated, "own"), Problemf("", "own")}
	require.Equal(t, []Finding{reported[1], reported[2], reported[3], own[0], own[2]}, Merge(reported, own))
}

func TestFullNodeNamesTheExhaustedResource(t *testing.T) {
	const limit = 768 << 20
	tiering, volumeFull := &cluster.TierStatus{Enabled: true}, &cluster.TierStatus{Enabled: true, Full: true}
	for _, c := range []struct {
		status       cluster.NodeStatus
		reason, text string
	}{
		{cluster.NodeStatus{}, "", ""}, // it has not restarted yet
		{cluster.NodeStatus{MemoryUsed: limit / 100 * 85, Tier: tiering}, "", ""},
		{cluster.NodeStatus{MemoryUsed: limit, Tier: tiering}, KeysFillMemory, "needs 1600Mi or more.*add memory"},
		{cluster.NodeStatus{MemoryUsed: limit, Tier: volumeFull}, WritesRejected, "fail with DISKFULL.*storage.size for DISKFULL"},
		{cluster.NodeStatus{MemoryUsed: limit}, WritesRejected, "fail with OOM.*resources.limits.memory for OOM"},
		{cluster.NodeStatus{MemoryUsed: limit, HasEvictionPolicy: true}, NothingToEvict, "give keys a TTL"},
	} {
		c.status.MemoryLimit = limit
		findings := Check(Observation{Nodes: []Node{{Name: "shop-0", Status: &c.status}, {Name: "shop-1"}}}, inKubernetes)
		if c.reason == "" {
			require.Empty(t, findings)
			continue
		}
		require.Len(t, findings, 1)
		require.Equal(t, c.reason, findings[0].Reason)
		require.Regexp(t, c.text, findings[0].Message+findings[0].Advice)
	}
}
