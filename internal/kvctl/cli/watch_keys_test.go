package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestWatchThatNeverBeganFails(t *testing.T) {
	fake := &targettest.Target{Observation: targettest.Observe(1, 1, 1)}
	fake.Observation.Nodes[0].Status = nil
	for _, args := range []string{"watch apple --for 50ms", "watch --prefix a --for 50ms -o json"} {
		_, err := runOn(t, fake, args)
		require.ErrorContains(t, err, "nothing was watched", args)
	}
}
