// Package units formats numbers for display.
package units

import (
	"fmt"
	"strings"
	"time"
)

// Bytes formats a byte count with a binary unit: "512 B", "1.5 MiB".
func Bytes(n uint64) string {
	const unit = 1024
	if n < unit {
		return fmt.Sprintf("%d B", n)
	}
	value, prefix := float64(n)/unit, 0
	for value >= unit-0.05 && prefix < len(prefixes)-1 {
		value /= unit
		prefix++
	}
	return fmt.Sprintf("%.1f %ciB", value, prefixes[prefix])
}

const prefixes = "KMGTPE"

// Count formats a number with thousands separators: "12,345".
func Count[T int | int64 | uint64](n T) string {
	digits := fmt.Sprint(n)
	start := 0
	if n < 0 {
		start = 1
	}
	for i := len(digits) - 3; i > start; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Plural formats a count followed by a noun in the matching form: "1 partition", "12 copies".
func Plural[T int | int64 | uint64](n T, singular string) string {
	noun := singular + "s"
	if stem, ok := strings.CutSuffix(singular, "y"); ok && !strings.HasSuffix(stem, "e") {
		noun = stem + "ies"
	}
	if n == 1 {
		noun = singular
	}
	return Count(n) + " " + noun
}

// Duration formats d with about three significant digits.
func Duration(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return d.Round(time.Second).String()
	case d >= time.Second:
		return d.Round(10 * time.Millisecond).String()
	case d >= 10*time.Millisecond:
		return d.Round(time.Millisecond).String()
	case d >= time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	default:
		return d.Round(time.Microsecond).String()
	}
}
