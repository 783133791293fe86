//go:build linux

package chaos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

func TestEveryFaultKindIsScheduledEarly(t *testing.T) {
	random := seeds.Rand(t)
	for range 200 {
		seed, m := random.Uint64(), &capabilities{}
		pending := slices.DeleteFunc(slices.Clone(allKinds), func(k *faultKind) bool { return k.soakOnly })
		for round := 1; len(pending) > 0; round++ {
			require.LessOrEqual(t, round, 6, "seed %d: %d fault kinds are still unscheduled", seed, len(pending))
			for i, f := range schedule(seed, round, roundLength, m, false, pending) {
				require.True(t, i == 0 || !losesData(f.kind), "seed %d: a fault that loses data must be the first of its round", seed)
				pending = slices.DeleteFunc(pending, func(k *faultKind) bool { return k == f.kind })
			}
		}
	}
}

func TestScheduleIsDeterministic(t *testing.T) {
	m := &capabilities{noFUSE: "not available"}
	for round := range 5 {
		faults := schedule(7, round, roundLength, m, round%2 == 0, processKinds)
		require.NotEmpty(t, faults)
		require.Equal(t, faultStrings(faults), faultStrings(schedule(7, round, roundLength, m, round%2 == 0, processKinds)))
		require.NotEqual(t, faultStrings(faults), faultStrings(schedule(8, round, roundLength, m, round%2 == 0, processKinds)))
	}
}

func faultStrings(faults []fault) (lines []string) {
	for _, f := range faults {
		lines = append(lines, f.String())
	}
	return lines
}

func TestScheduleOmitsUnsupportedFaults(t *testing.T) {
	seed, m := seeds.Pick(t), &capabilities{noSandbox: "not available"}
	for round := range 20 {
		for _, f := range schedule(seed, round, roundLength, m, true, nil) {
			require.True(t, f.kind.soakSafe)
			require.True(t, f.kind.supported == nil || f.kind.supported(m), f.kind.name)
		}
	}
	require.Equal(t, []string{m.noSandbox}, m.missingRequired())
	require.Empty(t, (&capabilities{noFUSE: "not available"}).missingRequired())
}
