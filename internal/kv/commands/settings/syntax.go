package settings

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Syntax describes the values of a setting.
type Syntax struct {
	// Parse validates a value and returns it as CONFIG GET shows it. Errors do not contain the value.
	Parse func(value string) (string, error)
	// IsList is set if a value in a file may consist of several words.
	IsList bool
}

// The errors for invalid numbers. Clients compare their text with Redis's.
var (
	ErrNotInteger = errors.New("argument couldn't be parsed into an integer")
	ErrNotSize    = errors.New("argument must be a memory value")
)

// maxText bounds the memory that the values of ignored settings take.
const maxText = 4096

var (
	flag    = Syntax{Parse: parseFlag}
	integer = between(math.MinInt64, math.MaxInt64)
	port    = between(0, math.MaxUint16)
	size    = Syntax{Parse: parseSize}
	text    = Syntax{Parse: parseText}
	words   = Syntax{Parse: parseText, IsList: true}
	// threshold is a size that may also be negative, which release 0.4.0 accepts.
	threshold     = either(integer, size)
	sizeOrPercent = either(Syntax{Parse: parsePercent}, size)
	savePoints    = Syntax{Parse: parseSavePoints, IsList: true}
	eventClasses  = Syntax{Parse: parseEventClasses}
	oomScoreMode  = Syntax{Parse: parseOOMScoreMode}
	outputLimits  = Syntax{IsList: true, Parse: func(value string) (string, error) {
		limits, err := ParseOutputLimits(value)
		var classes []string
		for _, l := range limits {
			classes = append(classes, fmt.Sprintf("%s %d %d %d", l.Class, l.Hard, l.Soft, l.SoftSeconds))
		}
		return strings.Join(classes, " "), err
	}}
)

// ParseBytes parses a size, such as 32mb.
func ParseBytes(text string) (int64, bool) {
	text = strings.ToLower(text)
	unit := int64(1)
	for _, u := range []struct {
		name  string
		bytes int64
	}{{"kb", 1 << 10}, {"mb", 1 << 20}, {"gb", 1 << 30}, {"k", 1000}, {"m", 1000_000}, {"g", 1000_000_000}, {"b", 1}} {
		if digits, ok := strings.CutSuffix(text, u.name); ok {
			text, unit = digits, u.bytes
			break
		}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n * unit, err == nil && n >= 0 && n <= (1<<62)/unit
}

// OutputLimit is the part of client-output-buffer-limit for one class of clients.
type OutputLimit struct {
	Class       string // normal, slave or pubsub
	Hard, Soft  int64  // bytes
	SoftSeconds int64
}

// ParseOutputLimits parses a value of client-output-buffer-limit.
//
//nolint:staticcheck // the errors are replies that clients know from Redis
func ParseOutputLimits(value string) (limits []OutputLimit, _ error) {
	fields := strings.Fields(strings.ToLower(value))
	if len(fields) == 0 || len(fields)%4 != 0 {
		return nil, errors.New("Wrong number of arguments in buffer limit configuration.")
	}
	for f := range slices.Chunk(fields, 4) {
		class := strings.Replace(f[0], "replica", "slave", 1)
		if class != "normal" && class != "slave" && class != "pubsub" {
			return nil, errors.New("Invalid client class specified in buffer limit configuration.")
		}
		hard, ok1 := ParseBytes(f[1])
		soft, ok2 := ParseBytes(f[2])
		seconds, err := strconv.ParseInt(f[3], 10, 32)
		if !ok1 || !ok2 || err != nil || seconds < 0 {
			return nil, errors.New("Error in hard, soft or soft_seconds setting in buffer limit configuration.")
		}
		limits = append(limits, OutputLimit{class, hard, soft, seconds})
	}
	return limits, nil
}

func between(lowest, highest int64) Syntax {
	return Syntax{Parse: func(value string) (string, error) {
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return "", ErrNotInteger
		}
		if n < lowest || n > highest {
			return "", fmt.Errorf("argument must be between %d and %d inclusive", lowest, highest)
		}
		return strconv.FormatInt(n, 10), nil
	}}
}

func oneOf(names ...string) Syntax {
	return Syntax{Parse: func(value string) (string, error) {
		if value = strings.ToLower(value); !slices.Contains(names, value) {
			return "", errors.New("argument(s) must be one of the following: " + strings.Join(names, ", "))
		}
		return value, nil
	}}
}

// either accepts the values of both syntaxes, and reports the errors of the second.
func either(first, second Syntax) Syntax {
	return Syntax{Parse: func(value string) (string, error) {
		if parsed, err := first.Parse(value); err == nil {
			return parsed, nil
		}
		return second.Parse(value)
	}}
}

func parseFlag(value string) (string, error) {
	if value = strings.ToLower(value); value != "yes" && value != "no" {
		return "", errors.New("argument must be 'yes' or 'no'")
	}
	return value, nil
}

func parseSize(value string) (string, error) {
	n, ok := ParseBytes(value)
	if !ok {
		return "", ErrNotSize
	}
	return strconv.FormatInt(n, 10), nil
}

func parsePercent(value string) (string, error) {
	digits, ok := strings.CutSuffix(value, "%")
	if !ok {
		return "", ErrNotSize
	}
	digits, err := between(0, 100).Parse(digits)
	return digits + "%", err
}

func parseText(value string) (string, error) {
	if len(value) > maxText {
		return "", fmt.Errorf("argument must have at most %d bytes", maxText)
	}
	return value, nil
}

func parseSavePoints(value string) (string, error) {
	numbers := strings.Fields(value)
	if len(numbers)%2 != 0 || strings.Trim(value, "0123456789 ") != "" {
		return "", errors.New(`argument must be pairs of seconds and changes, or ""`)
	}
	return strings.Join(numbers, " "), nil
}

func parseOOMScoreMode(value string) (string, error) {
	value, err := oneOf("no", "yes", "relative", "absolute").Parse(value)
	return strings.Replace(value, "relative", "yes", 1), err // they are synonyms
}

// parseEventClasses accepts the classes of Redis 8.8. Package notify has fewer.
func parseEventClasses(value string) (string, error) {
	const letters = "Ag$lshzxeKEtmdnocaSTIV"
	if strings.Trim(value, letters) != "" {
		return "", errors.New("argument must consist of the letters " + letters)
	}
	return value, nil
}
