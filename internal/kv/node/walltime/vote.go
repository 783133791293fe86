package walltime

import (
	"slices"
	"time"
)

// This file decides which clock to believe. A clock is represented by its offset: its time minus the local monotonic time.

const (
	// Tolerance is the difference up to which two clocks agree.
	Tolerance = 2 * time.Second
	// stepHold is how long a step of the system clock is ignored unless a peer confirms it.
	stepHold = time.Minute
)

// source says where a node's time comes from.
type source uint8

const (
	fromSystem source = iota
	fromPeers         // they have outvoted the system clock; it stays outvoted if they go away
	held              // the system clock has stepped, and no peer has settled the matter
)

// choice is the time that a node uses.
type choice struct {
	offset time.Duration
	source source
	// isEstablished is set once two clocks have agreed on it, or the node has been the only member.
	isEstablished bool
}

// evidence is what a node knows about the clocks.
type evidence struct {
	system time.Duration
	// hasStepped is set for stepHold after a step of the system clock.
	hasStepped bool
	// peers holds the system clocks of the other nodes that have a vote, sorted.
	peers []time.Duration
	// log is the latest time in the node's replicas.
	log time.Duration
}

// choose returns the choice that follows c.
func (c choice) choose(e evidence) choice {
	margin := Tolerance
	if c.source == fromPeers {
		margin /= 2 // a clock at the edge of the tolerance must not change sides all the time
	}
	withSystem, withChoice, largest := within(e.peers, e.system, margin), within(e.peers, c.offset, Tolerance), largestGroup(e.peers)
	switch {
	case len(withSystem) > 0 && len(withSystem)+1 >= len(largest):
		return choice{e.system, fromSystem, true}
	case len(largest) > 1:
		return choice{median(largest), fromPeers, true}
	case len(e.peers) > 0 && !c.isEstablished:
		return breakTie(e)
	case len(withChoice) > 0:
		return choice{median(withChoice), fromPeers, true}
	case (e.system - c.offset).Abs() <= margin:
		return choice{e.system, fromSystem, c.isEstablished}
	case c.source == fromPeers && !e.hasStepped:
		return c
	case e.hasStepped:
		return choice{c.offset, held, c.isEstablished}
	}
	return choice{e.system, fromSystem, c.isEstablished}
}

// breakTie chooses among clocks that all disagree, for a node that has no past to go by. It takes the earliest that the log does not
// refute, because a late time does no lasting harm.
func breakTie(e evidence) choice {
	isPossible := func(offset time.Duration) bool { return offset >= e.log-Tolerance }
	if i := slices.IndexFunc(e.peers, isPossible); i >= 0 && (e.peers[i] < e.system || !isPossible(e.system)) {
		return choice{offset: e.peers[i], source: fromPeers}
	}
	return choice{offset: e.system}
}

// within returns the sorted offsets that differ from center by at most margin.
func within(sorted []time.Duration, center, margin time.Duration) []time.Duration {
	from, _ := slices.BinarySearch(sorted, center-margin)
	to, _ := slices.BinarySearch(sorted, center+margin+1)
	return sorted[from:to]
}

// largestGroup returns the most clocks that agree with one of them, and the earliest of equally large groups.
func largestGroup(sorted []time.Duration) (largest []time.Duration) {
	for _, offset := range sorted {
		if group := within(sorted, offset, Tolerance); len(group) > len(largest) {
			largest = group
		}
	}
	return largest
}

func median(sorted []time.Duration) time.Duration { return sorted[(len(sorted)-1)/2] }
