package cmdline

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Time is a flag value for a time in the past. A time without a zone is in local time.
type Time struct {
	At    time.Time
	Typed string
	now   func() time.Time // nil means time.Now
}

// timeLayouts are the accepted layouts that include a date. Seconds are optional.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00",
	"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04",
}

// TimeFormsHelp describes what a Time accepts.
const TimeFormsHelp = "14:03, 14:03:20, \"2026-12-21 14:03\" (local time), 2026-12-21T13:03:00Z, or 10m for ten minutes ago"

// Set implements pflag.Value.
func (f *Time) Set(text string) error {
	now := time.Now()
	if f.now != nil {
		now = f.now()
	}
	at, ok := parseTime(strings.TrimSpace(text), now)
	switch {
	case !ok:
		return fmt.Errorf("expected a time such as %s", TimeFormsHelp)
	case at.After(now):
		return fmt.Errorf("%s is in the future", at.Format(time.RFC3339))
	}
	f.At, f.Typed = at, text
	return nil
}

func parseTime(text string, now time.Time) (time.Time, bool) {
	for _, layout := range timeLayouts {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return at, true
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		clock, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		on := func(day time.Time) time.Time {
			return time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
		}
		if today := on(now); !today.After(now) {
			return today, true
		}
		return on(now.AddDate(0, 0, -1)), true
	}
	if ago, err := time.ParseDuration(text); err == nil && ago > 0 {
		return now.Add(-ago), true
	}
	return time.Time{}, false
}

// String implements pflag.Value.
func (f *Time) String() string { return f.Typed }

// Type implements pflag.Value.
func (f *Time) Type() string { return "time" }

// Millis returns the time in Unix milliseconds, or 0 if the flag was not set.
func (f *Time) Millis() cluster.Millis {
	if f.At.IsZero() {
		return 0
	}
	return cluster.MillisOf(f.At)
}

// UTC formats m in UTC, so that the user can check how a time was interpreted.
func UTC(m cluster.Millis) string {
	return time.UnixMilli(int64(m)).UTC().Format("2006-01-02 15:04:05 UTC")
}
