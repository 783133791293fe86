package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

// Schedule says at which moments something is done.
type Schedule struct{ times cron.Schedule }

// ParseSchedule reads the five fields of cron: minute, hour, day of the month, month and day of the
// week, in UTC. Six are refused, since people do not agree on what the first one would be.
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

// Next returns the first moment of the schedule after a time.
func (s *Schedule) Next(after time.Time) time.Time { return s.times.Next(after.UTC()) }
