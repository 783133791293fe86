package cmdline

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDurationDefaultsToSeconds(t *testing.T) {
	for text, want := range map[string]time.Duration{"30": 30 * time.Second, "0.5": time.Second / 2, "5m": 5 * time.Minute, "0": 0} {
		var d Duration
		require.NoError(t, d.Set(text))
		require.Equal(t, want, time.Duration(d))
	}
	for _, text := range []string{"", "x", "NaN", "Inf", "1e300", "5 m"} {
		require.Error(t, new(Duration).Set(text), text)
	}
}
