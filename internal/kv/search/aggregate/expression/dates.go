package expression

import (
	"math"
	"time"

	"github.com/itchyny/timefmt-go"
)

// Timestamps are seconds since the epoch, and all dates are in UTC.

const (
	defaultTimeFormat = "%FT%TZ"
	// maxTimestamp is the largest range in which a float64 holds every second.
	maxTimestamp = 1 << 53
)

func timeOf(v Value) (t time.Time, ok bool) {
	seconds, ok := v.Float()
	if ok && math.Abs(seconds) <= maxTimestamp {
		return time.Unix(int64(seconds), 0).UTC(), true
	}
	return time.Time{}, false
}

// calendar returns a function of a timestamp. As in Redis, it yields null for a time before the epoch.
func calendar(f func(time.Time) int64) body {
	return func(_ *Evaluator, args []Value) (Value, error) {
		t, ok := timeOf(args[0])
		if seconds, _ := args[0].Float(); !ok || seconds < 0 {
			return Null(), nil
		}
		return Number(float64(f(t))), nil
	}
}

func startOf(period time.Duration) body {
	return calendar(func(t time.Time) int64 { return t.Truncate(period).Unix() })
}

func startOfMonth(t time.Time) int64 {
	return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC).Unix()
}

// timeFormat returns the optional second argument.
func timeFormat(args []Value) (string, error) {
	switch {
	case len(args) < 2:
		return defaultTimeFormat, nil
	case len(args[1].text) > maxPattern:
		return "", errPattern
	default:
		return args[1].text, checkKind(args, 1, KindString)
	}
}

func formatTime(e *Evaluator, args []Value) (Value, error) {
	layout, err := timeFormat(args)
	t, ok := timeOf(args[0])
	if err != nil || !ok || layout == "" {
		return Null(), err
	}
	text := timefmt.Format(t, layout)
	return String(text), e.charge(int64(len(text)))
}

// parseTime yields null unless the whole string matches the format.
func parseTime(_ *Evaluator, args []Value) (Value, error) {
	layout, err := timeFormat(args)
	if err != nil {
		return Value{}, err
	}
	// timefmt.Parse would look up the names of zones in the machine's own zone.
	if t, err := timefmt.ParseInLocation(args[0].text, layout, time.UTC); err == nil {
		return Number(float64(t.Unix())), nil
	}
	return Null(), nil
}
