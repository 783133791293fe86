package coordinator_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestLayoutFollowsTheSpec(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 4, VirtualNodes: 32})
	var events []string
	w.logf = func(format string, args ...any) {
		if line := fmt.Sprintf(format, args...); strings.Contains(line, "DatabasesChanged") {
			events = append(events, line)
		}
	}
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	w.spec.Databases = ring.Whole
	w.restart()
	require.True(t, w.pass().Converged, "without ChangeDatabases, the layout is only for a new cluster")

	w.spec.ChangeDatabases, w.spec.Settings.Sync = true, cluster.SyncInterval
	w.restart()
	for range 5 {
		w.pass()
	}
	require.Contains(t, w.pass().Blocked[0].Message, "stays Spread, because with sync: Interval")
	w.spec.Settings.Sync = cluster.SyncAlways
	var log strings.Builder
	w.logger = slog.New(slog.NewTextHandler(&log, nil))
	w.restart()
	w.c.RefuseLayout("it needs 2 GiB")
	for range 5 {
		w.pass()
	}
	refused := w.pass()
	require.Equal(t, 1, strings.Count(log.String(), "change the database layout to Whole"), "the repetitions are not logged")
	require.Equal(t, "changing the database layout from Spread to Whole", refused.Progress.Layout)
	require.False(t, refused.Converged)
	require.Equal(t, coordinator.ReasonDatabasesUnchanged, refused.Blocked[0].Reason)
	require.Contains(t, refused.Blocked[0].Message, "stays Spread, and no data was changed: it needs 2 GiB")
	w.c.RefuseLayout("")
	for _, w.spec.Databases = range []ring.Layout{ring.Whole, ring.Spread} {
		w.restart()
		w.pass()
		w.restart() // before the map has recorded the change
		w.runUntilConverged(20)
	}
	require.Equal(t, []string{
		"* DatabasesChanged: the database layout is now Whole: database 0 is in one partition",
		"* DatabasesChanged: the database layout is now Spread: database 0 is spread over all partitions",
	}, events)
}

func TestKeyGroupsFollowTheSpec(t *testing.T) {
	w := newHarness(t, coordinator.Spec{Partitions: 4, VirtualNodes: 32, KeyGroups: []string{"b:", "a:*"}, ChangeKeyGroups: true})
	storedMap := func() *cluster.Map {
		record, err := w.store.Load(t.Context())
		require.NoError(t, err)
		return record.Map
	}
	w.setSpec(3, makeSlots(3)...)
	w.runUntilConverged(100)
	require.Equal(t, fixture.Grouped("a:*", "b:"), storedMap().Databases, "a new cluster begins with its rules")

	for i, step := range []struct {
		edit func(*coordinator.Spec)
		want ring.Layout
	}{
		{func(s *coordinator.Spec) { s.KeyGroups = []string{"c:"} }, fixture.Grouped("c:")},
		{func(s *coordinator.Spec) {
			s.KeyGroups, s.ChangeKeyGroups, s.ChangeDatabases = []string{"d:"}, false, true
		}, fixture.Grouped("c:")},
		{func(s *coordinator.Spec) { s.Databases, s.ChangeKeyGroups = ring.Whole, true }, ring.Whole},
		{func(s *coordinator.Spec) { s.Databases, s.ChangeDatabases = ring.Spread, false }, ring.Whole},
		{func(s *coordinator.Spec) { s.ChangeDatabases = true }, fixture.Grouped("d:")},
		{func(s *coordinator.Spec) { s.KeyGroups = nil }, ring.Spread},
	} {
		step.edit(&w.spec)
		w.restart()
		w.runUntilConverged(20)
		require.Equal(t, step.want, storedMap().Layout(), i)
	}
}

func TestProposedKeyGroups(t *testing.T) {
	small, half := &cluster.GroupSize{}, &cluster.GroupSize{Keys: 5000, Bytes: 3 << 20, Share: 0.6}
	status := func(rules ...cluster.RuleTraffic) *cluster.NodeStatus {
		return &cluster.NodeStatus{MultiSlot: &cluster.MultiSlotTraffic{Commands: 10_000, Rules: rules}}
	}
	rule := func(rule string, commands uint64, largest *cluster.GroupSize) cluster.RuleTraffic {
		return cluster.RuleTraffic{Rule: rule, Commands: commands, Largest: largest}
	}
	proposals := coordinator.ProposeKeyGroups([]*cluster.NodeStatus{
		nil, {},
		status(rule("bull:*:", 1000, small), rule("bull:*:*", 3000, small), rule("bull:", 2000, small), rule("rare:*", 150, small)),
		status(rule("bull:*:", 1000, half), rule("user:", 7000, half), rule("user:*", 6000, small), rule("rq:", 400, small)),
	})
	require.Equal(t, []coordinator.KeyGroupProposal{
		{Rule: "user:*", Share: 0.3}, {Rule: "bull:*:", Share: 0.25, Largest: *half}, {Rule: "rq:", Share: 0.02},
	}, proposals)
	require.Equal(t, `the key group rule "bull:*:" would keep 25% of recent commands within one partition; its largest group would have `+
		`about 5,000 keys and 3.0 MiB, which is 60% of the keys outside any group`, proposals[1].String())
	require.Equal(t, `'it'\''s:' 'user:*'`, coordinator.KeyGroupArguments([]string{"it's:"}, proposals[0]))
}
