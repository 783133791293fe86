package cmdline

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestTimeFlagUsesLocalTime checks that a time without a zone is local, and that a time without a date means its most
// recent occurrence.
func TestTimeFlagUsesLocalTime(t *testing.T) {
	zone := time.FixedZone("CET", 3600)
	now := func() time.Time { return time.Date(2026, 12, 21, 14, 30, 0, 0, zone) }
	for text, want := range map[string]string{
		"14:03":                     "2026-12-21T13:03:00Z",
		"14:03:20":                  "2026-12-21T13:03:20Z",
		"14:31":                     "2026-12-20T13:31:00Z",
		"0:05":                      "2026-12-20T23:05:00Z",
		"2026-12-21 14:03":          "2026-12-21T13:03:00Z",
		"2026-12-21T14:03:20":       "2026-12-21T13:03:20Z",
		"2026-12-21T14:03:00Z":      "",
		"2026-12-21T13:03:00Z":      "2026-12-21T13:03:00Z",
		"2026-12-21T13:03Z":         "2026-12-21T13:03:00Z",
		"2026-12-21 08:03:00-05:00": "2026-12-21T13:03:00Z",
		"10m":                       "2026-12-21T13:20:00Z",
		"-10m":                      "",
		"2026-12-22 14:03":          "",
		"25:00":                     "",
		"yesterday":                 "",
		"":                          "",
	} {
		m := Time{now: now}
		if err := m.Set(text); want == "" {
			require.Error(t, err, text)
			continue
		}
		require.Equal(t, want, m.At.UTC().Format(time.RFC3339), text)
	}
	require.Zero(t, (&Time{}).Millis())
}
