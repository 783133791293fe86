package keystats

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/prefixes"
)

const (
	// slotBits is the number of times that the slots can be halved.
	slotBits = 14
	// Limits on the prefixes that are tracked per window, counted per call, and reported.
	maxTrackedPrefixes, maxPrefixesPerCall, maxReportedPrefixes = 64, 4, 8
)

var prefixSeparator = []byte(":")

// multiSlot counts the calls whose keys are in several slots, in the current and the previous load window.
type multiSlot struct {
	current, previous multiSlotWindow
	total             uint64 // since the node started
}

type multiSlotWindow struct {
	calls, undeclared uint64
	spanning          [slotBits]uint64
	prefixes, rules   *prefixes.Counter // nil until they are needed
}

// record counts a call that represents weight calls. differing has the bits in which the slots of its keys differ. previous is
// set if that is only because of the call before it in a pipeline.
func (m *multiSlot) record(previous, c *command.Call, differing uint16, weight uint64) {
	w := &m.current
	switch w.calls += weight; {
	case c.Cluster: // it fails with CROSSSLOT on any number of partitions
		return
	case differing != 0:
		w.spanning[slotBits-bits.Len16(differing)] += weight
	case c.Spec.MayAccessUndeclared && c.Spec.UsesUndeclaredKeys(c.Args) && !c.Spec.AnyKey(c.Args, isPlaced):
		w.undeclared += weight
	default:
		return
	}
	if w.prefixes == nil {
		w.prefixes, w.rules = prefixes.NewCounter(maxTrackedPrefixes), prefixes.NewCounter(maxTrackedPrefixes)
	}
	calls := []*command.Call{c}
	if previous != nil {
		calls = append(calls, previous)
	}
	if rule := ruleFor(calls...); rule != "" {
		w.rules.Add([]byte(rule), weight, weight)
	}
	var buf [maxPrefixesPerCall][]byte
	seen, keys := buf[:0], 0
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		_, name := ring.ParseStoredKey(key)
		prefix := prefixes.Of(name, prefixSeparator, 1)
		if len(prefix) > 0 && !slices.ContainsFunc(seen, func(p []byte) bool { return bytes.Equal(p, prefix) }) {
			seen = append(seen, prefix)
			w.prefixes.Add(prefix, weight, weight)
		}
		keys++
		return len(seen) == maxPrefixesPerCall || keys == maxKeysPerCall
	})
}

// isPlaced reports whether the application has chosen a key's slot. The keys that a script derives from it then share that slot.
func isPlaced(key []byte) bool { return ring.HasDatabasePrefix(key) || ring.HasTag(key) }

func (m *multiSlot) rotate() { m.previous, m.current = m.current, multiSlotWindow{} }

// MultiSlotTraffic returns the recent commands whose keys are in several slots, or nil if there were no commands.
func (s *Stats) MultiSlotTraffic() *cluster.MultiSlotTraffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &cluster.MultiSlotTraffic{Spanning: make([]uint64, slotBits)}
	top, topRules := prefixes.NewCounter(maxReportedPrefixes), prefixes.NewCounter(maxReportedPrefixes)
	for _, w := range []*multiSlotWindow{&s.multiSlot.previous, &s.multiSlot.current} {
		t.Commands, t.Undeclared = t.Commands+w.calls, t.Undeclared+w.undeclared
		for i, n := range w.spanning {
			t.Spanning[i] += n
		}
		if w.prefixes != nil {
			addTop(top, w.prefixes)
			addTop(topRules, w.rules)
		}
	}
	if t.Commands == 0 {
		return nil
	}
	if slices.Max(t.Spanning) == 0 {
		t.Spanning = nil
	}
	for _, e := range top.Top(maxReportedPrefixes) {
		t.Prefixes = append(t.Prefixes, cluster.PrefixCount{Prefix: []byte(e.Prefix), Commands: e.Count})
	}
	for _, e := range topRules.Top(maxReportedPrefixes) {
		t.Rules = append(t.Rules, cluster.RuleTraffic{Rule: e.Prefix, Commands: e.Count})
	}
	return t
}

func addTop(to, from *prefixes.Counter) {
	for _, e := range from.Top(maxReportedPrefixes) {
		to.Add([]byte(e.Prefix), e.Count, e.Weight)
	}
}

// MultiSlotCommands returns the estimated number of commands with keys in several slots since the node started.
func (s *Stats) MultiSlotCommands() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.multiSlot.total
}
