package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// timeFlag is a flag value for a time in the past. A time without a zone is in local time.
type timeFlag struct {
	at    time.Time
	typed string
	now   func() time.Time // nil means time.Now
}

// timeLayouts are the accepted layouts that include a date. Seconds are optional.
var timeLayouts = []string{
	time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04Z07:00",
	"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04",
}

const timeFormsHelp = "14:03, 14:03:20, \"2026-12-21 14:03\" (local time), 2026-12-21T13:03:00Z, or 10m for ten minutes ago"

// Set implements pflag.Value.
func (f *timeFlag) Set(text string) error {
	now := time.Now()
	if f.now != nil {
		now = f.now()
	}
	at, ok := parseTime(strings.TrimSpace(text), now)
	switch {
	case !ok:
		return fmt.Errorf("expected a time such as %s", timeFormsHelp)
	case at.After(now):
		return fmt.Errorf("%s is in the future", at.Format(time.RFC3339))
	}
	f.at, f.typed = at, text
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
func (f *timeFlag) String() string { return f.typed }

// Type implements pflag.Value.
func (f *timeFlag) Type() string { return "time" }

// millis returns the time in Unix milliseconds, or 0 if the flag was not set.
func (f *timeFlag) millis() cluster.Millis {
	if f.at.IsZero() {
		return 0
	}
	return cluster.MillisOf(f.at)
}

// utc formats m in UTC, so that the user can check how a time was interpreted.
func utc(m cluster.Millis) string {
	return time.UnixMilli(int64(m)).UTC().Format("2006-01-02 15:04:05 UTC")
}
