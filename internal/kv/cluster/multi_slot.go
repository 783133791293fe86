package cluster

import "math/bits"

// MultiSlotTraffic describes the commands of a node's clients, over the last five to ten minutes, whose keys are in several hash
// slots. The counts are estimates.
type MultiSlotTraffic struct {
	// Commands counts all commands with keys. A transaction or a script is one command.
	Commands uint64 `json:"commands"`
	// Spanning[n] counts the commands whose keys share a partition if there are 2^n partitions, but not if there are more. In an
	// ordered pipeline, that includes the first key of the previous command.
	Spanning []uint64 `json:"spanning,omitempty"`
	// Undeclared counts the other scripts that may use keys that they do not declare, and so may span partitions.
	Undeclared uint64 `json:"undeclared,omitempty"`
	// Prefixes lists the most frequent key prefixes in both kinds of commands.
	Prefixes []PrefixCount `json:"prefixes,omitempty"`
	// Rules lists the key group rules that would keep the most such commands in one slot.
	Rules []RuleTraffic `json:"rules,omitempty"`
}

// RuleTraffic counts the commands for which a key group rule is the narrowest that keeps their keys together.
type RuleTraffic struct {
	Rule     string `json:"rule"`
	Commands uint64 `json:"commands"`
	// Largest is the group with the most keys, or nil if the node could not estimate it.
	Largest *GroupSize `json:"largest,omitempty"`
}

// GroupSize is the estimated size of a key group. It is zero if the group is too small for a sample to show it.
type GroupSize struct {
	Keys  uint64 `json:"keys"`
	Bytes uint64 `json:"bytes"`
	// Share is its share of the keys in database 0 that are in no group yet, from 0 to 1.
	Share float64 `json:"share"`
}

// PrefixCount is the number of commands that used a key with a prefix.
type PrefixCount struct {
	Prefix   []byte `json:"prefix"`
	Commands uint64 `json:"commands"`
}

// SpanningCommands returns how many of the commands span partitions if there are that many of equal size.
func (t *MultiSlotTraffic) SpanningCommands(partitions int) (sum uint64) {
	for _, n := range t.Spanning[:min(len(t.Spanning), bits.Len(uint(max(partitions, 1)-1)))] {
		sum += n
	}
	return sum
}
