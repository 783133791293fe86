package coordinator

import (
	"errors"
	"strings"
)

// Goal says what a change of the members optimizes.
type Goal string

// The goals.
const (
	// LeastMovement moves as little data as the new replica sets allow, which can leave a set with several partitions.
	LeastMovement Goal = ""
	// FewestPartitions gives each set one range of slots, however much data that moves. It overrides Spec.Partitions.
	FewestPartitions Goal = "FewestPartitions"
)

// String returns the goal's user-facing name.
func (g Goal) String() string {
	if g == LeastMovement {
		return "LeastMovement"
	}
	return string(g)
}

// Set parses a goal's user-facing name. It implements flag.Value.
func (g *Goal) Set(text string) error {
	for _, known := range []Goal{LeastMovement, FewestPartitions} {
		if strings.EqualFold(text, known.String()) {
			*g = known
			return nil
		}
	}
	return errors.New("must be LeastMovement or FewestPartitions")
}

// Type returns the type name shown in a flag's help.
func (g *Goal) Type() string { return "string" }

// IsKnown reports whether this version supports the goal.
func (g Goal) IsKnown() bool { return g == LeastMovement || g == FewestPartitions }
