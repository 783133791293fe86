package coordinator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestRebuildOfOnePartitionShowsProgress(t *testing.T) {
	spec := smallSpec()
	spec.Partitions = 1
	h := newHarness(t, spec)
	h.setSpec(3, makeSlots(3)...)
	h.runUntilConverged(100)
	h.c.Write(10*h.c.EntriesPerStep, 1<<20)
	h.passes(15)
	h.c.LoseVolume("n0")
	var percents []int
	for range 20 {
		percents = append(percents, h.pass().Progress.Percent)
	}
	require.True(t, slices.ContainsFunc(percents, func(p int) bool { return p > 30 && p < 70 }), "%v", percents)
}

// catchUpStates are what a replica with a complete log can report while it cannot serve, by the progress that they show.
var catchUpStates = map[string]func(*cluster.ReplicaStatus){
	"loaded 1.0 GiB of about":   func(r *cluster.ReplicaStatus) { r.Loading, r.Loaded = true, 1<<30 },
	"50,000 log entries left":   func(r *cluster.ReplicaStatus) { r.Unapplied = 50_000 },
	"40% of its search indexes": func(r *cluster.ReplicaStatus) { r.Indexing, r.IndexedPercent = true, 40 },
}

func TestLearnerIsPromotedOnlyWhenItCanServe(t *testing.T) {
	isPromotion := func(s coordinator.Step) bool { return s.Change != nil && len(s.Change.Promote) > 0 }
	for progress, report := range catchUpStates {
		spec := smallSpec()
		spec.Partitions = 1
		h := newHarness(t, spec)
		h.setSpec(3, makeSlots(3)...)
		h.runUntilConverged(100)
		h.c.LoseVolume("n0")
		in, _ := h.runUntilStep(isPromotion)
		report(&in.Observation["n0"].Status.Replicas[0])
		d := coordinator.Plan(in)
		require.False(t, slices.ContainsFunc(d.Steps, isPromotion))
		require.Contains(t, strings.Join(d.Notes, "\n"), "partition 0: n0 is catching up: "+progress)
	}
}

func TestVoterThatCannotServeIsReported(t *testing.T) {
	h := newHarness(t, smallSpec())
	h.setSpec(3, makeSlots(3)...)
	h.runUntilConverged(100)
	for progress, report := range catchUpStates {
		in := h.input()
		replicas := in.Observation["n1"].Status.Replicas
		follower := &replicas[slices.IndexFunc(replicas, func(r cluster.ReplicaStatus) bool { return r.Role == cluster.RoleFollower })]
		report(follower)
		d := coordinator.Plan(in)
		require.False(t, d.Converged || d.Health.FullyRedundant())
		require.Contains(t, strings.Join(d.Notes, "\n"), fmt.Sprintf("partition %d: n1 is catching up: %s", follower.Partition, progress))
	}
}
