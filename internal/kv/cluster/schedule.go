package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// Schedule is a parsed cron schedule.
type Schedule struct{ times cron.Schedule }

// ParseSchedule parses a five-field cron expression (minute, hour, day of month, month, day of week) in UTC. Six fields
// are rejected, because cron dialects disagree on their meaning.
func ParseSchedule(text string) (*Schedule, error) {
	const advice = "use cron format (minute, hour, day, month, weekday) in UTC, such as \"0 3 * * *\" for every day at 03:00"
	if n := len(strings.Fields(text)); n != 5 {
		return nil, fmt.Errorf("the schedule %q has %d fields instead of five: %s", text, n, advice)
	}
	times, err := cron.NewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow).Parse(text)
	if err != nil {
		return nil, fmt.Errorf("the schedule %q is invalid (%w): %s", text, err, advice)
	}
	s := &Schedule{times}
	if s.Next(time.Now()).IsZero() {
		return nil, fmt.Errorf("the schedule %q never matches a date: %s", text, advice)
	}
	return s, nil
}

// Next returns the first scheduled time after the given time.
func (s *Schedule) Next(after time.Time) time.Time { return s.times.Next(after.UTC()) }
