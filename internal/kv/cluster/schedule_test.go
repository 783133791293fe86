package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestParseSchedule(t *testing.T) {
	s, err := ParseSchedule("30 3 * * 1-5")
	require.NoError(t, err)
	berlin := time.FixedZone("CET", 3600)
	friday := time.Date(2026, 12, 25, 4, 30, 0, 0, berlin) // 03:30 UTC
	require.Equal(t, time.Date(2026, 12, 28, 3, 30, 0, 0, time.UTC), s.Next(friday))
	require.Equal(t, time.Date(2026, 12, 25, 3, 30, 0, 0, time.UTC), s.Next(friday.Add(-time.Second)))

	for text, want := range map[string]string{
		"0 0 3 * * *":                "has 6 fields",
		"@daily":                     "has 1 fields",
		"":                           "has 0 fields",
		"TZ=Europe/Berlin 0 3 * * *": "has 6 fields",
		"0 25 * * *":                 "is invalid",
		"0 3 30 2 *":                 "never matches a date",
	} {
		_, err := ParseSchedule(text)
		require.ErrorContains(t, err, want, "%q", text)
		require.ErrorContains(t, err, `"0 3 * * *"`, "%q: the error should show a valid example", text)
	}
}
