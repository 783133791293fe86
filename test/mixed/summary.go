package mixed

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/test/history"
)

// Summary counts what was checked. The zero value is ready.
type Summary struct {
	Histories int
	Undecided int // histories whose search ran out of its budget
	// Operations by outcome.
	Answered, Unknown, Refused int

	features [len(features)]int
}

// DocumentFeature is the feature that stays missing without Workload.Documents.
const DocumentFeature = "JSON write with a wildcard"

// features lists what a sufficiently long run must have exercised successfully.
var features = [...]struct {
	name string
	used func(o *operation) bool
}{
	{"pipeline", func(o *operation) bool { return len(o.predecessors) > 0 }},
	{"multi-key command", func(o *operation) bool { return o.plain() != nil && o.writes() && len(o.keys()) > 1 }},
	{"multi-key read", func(o *operation) bool { return slices.Contains(o.plain(), "MGET") }},
	{"MULTI", func(o *operation) bool { return o.multi && o.writes() }},
	{"commit after WATCH", func(o *operation) bool { return o.watch != nil && o.reply != replyNil }},
	{"abort after WATCH", func(o *operation) bool { return o.watch != nil && o.reply == replyNil }},
	{"script with declared keys", func(o *operation) bool { return o.hasScript(func(c *call) bool { return !c.hasUndeclaredKeys() }) }},
	{"script with undeclared keys", func(o *operation) bool { return o.hasScript((*call).hasUndeclaredKeys) }},
	{"read-only script", func(o *operation) bool { return o.hasScript(func(c *call) bool { return c.script.readOnly }) }},
	{"blocking pop", func(o *operation) bool { return blocks(o.plain()) && o.reply != replyNil }},
	{"consumer group", func(o *operation) bool { return slices.Contains(o.plain(), "XREADGROUP") && len(o.elements) > 0 }},
	{DocumentFeature, func(o *operation) bool {
		return slices.Contains(o.plain(), "JSON.NUMINCRBY") && o.reply != errorNoDocument
	}},
	{"expiry", func(o *operation) bool { return slices.Contains(o.plain(), "PEXPIRE") && o.reply == "1" }},
}

func (o *operation) hasScript(matches func(*call) bool) bool {
	return slices.ContainsFunc(o.calls, func(c *call) bool { return c.script != nil && matches(c) })
}

func (c *call) hasUndeclaredKeys() bool { return len(c.keys()) > len(c.script.declared) }

func (s *Summary) count(operations []*operation) {
	s.Histories++
	for _, o := range operations {
		switch o.outcome {
		case history.Unknown:
			s.Unknown++
		case history.Refused:
			s.Refused++
		case history.Answered:
			s.Answered++
			for i, f := range features {
				if f.used(o) {
					s.features[i]++
				}
			}
		}
	}
}

// Add adds the counts of another summary.
func (s *Summary) Add(other Summary) {
	s.Histories += other.Histories
	s.Undecided += other.Undecided
	s.Answered += other.Answered
	s.Unknown += other.Unknown
	s.Refused += other.Refused
	for i, n := range other.features {
		s.features[i] += n
	}
}

// Missing returns the features that no answered operation has used.
func (s Summary) Missing() (names []string) {
	for i, f := range features {
		if s.features[i] == 0 {
			names = append(names, f.name)
		}
	}
	return names
}

func (s Summary) String() string {
	return fmt.Sprintf("%d histories (%d undecided) with %d operations answered, %d refused and %d of unknown outcome",
		s.Histories, s.Undecided, s.Answered, s.Refused, s.Unknown)
}
