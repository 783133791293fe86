// Package standbysteps implements the log commands that replicate a cluster to a standby. Package standby decides which steps to take.
//
// A step changes the store.Replication namespace of one partition:
//
//	access             the store.Access
//	partition          the partition's state, as JSON
//	cluster            the record of package standby, in partition 0
//	log/OWNER/LAST     staged entries of the primary's partition OWNER, up to the index LAST, as a block of the store
//
// Every step is idempotent, and carries the version of the record from which it follows. A partition refuses versions below the
// highest that it has seen, so neither a delayed step nor a deposed manager can undo anything.
package standbysteps

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Op is the kind of a step. The values are stored in logs.
type Op string

// The steps.
const (
	// Record replaces the record with the data, if Version is the next one.
	Record Op = "record"
	// Point changes nothing. Its data describes a consistent point to the standby that reads the log.
	Point Op = "point"
	// Stage stores the data, which holds entries of the partition Owner up to Index. With Hold, reads begin to wait.
	Stage Op = "stage"
	// Apply executes some staged entries up to Index. When all are executed, reads continue, except with Hold.
	Apply Op = "apply"
	// Discard drops the staged entries, and lets reads continue, except with Hold. Index, if set, ends a copy: the partition is at
	// that entry of the primary's log.
	Discard Op = "discard"
	// Rewind takes the partition's time back to the timestamp of the step's entry. It changes no key, and needs formats.TimeReset.
	Rewind Op = "rewind"
	// Fence makes the partition refuse clients.
	Fence Op = "fence"
	// Follow makes a fenced partition follow Timeline, whose log continues after Index.
	Follow Op = "follow"
	// Open makes the partition writable. If Index is set, Timeline begins after that entry of the partition's own log, and at
	// Revision if that is set.
	Open Op = "open"
)

// Step is the first argument of RINGKV.STANDBY, and the data is the second. The JSON tags are part of the stored format.
type Step struct {
	Op        Op     `json:"op"`
	Partition uint32 `json:"partition,omitempty"`
	Version   uint64 `json:"version,omitempty"`
	Timeline  uint64 `json:"timeline,omitempty"`
	Index     uint64 `json:"index,omitempty"`
	Revision  uint64 `json:"revision,omitempty"`
	Owner     uint32 `json:"owner,omitempty"`
	Hold      bool   `json:"hold,omitempty"`
	// Allow is the split or merge that Apply may perform, because the cluster map is ready for it.
	Allow Reshape `json:"allow,omitzero"`
	// Pause, if set, is the last entry that Apply executes before it asks to be repeated. The partition's leader sets it; see pace.
	Pause uint64 `json:"pause,omitempty"`
}

// Progress is the reply to a step.
type Progress struct {
	Revision uint64 `json:"revision"`
	// More is set if Apply must be repeated. Next is the entry at which it has stopped, because it was not allowed to execute it or,
	// with More, because it has yet to see the result.
	More bool    `json:"more,omitempty"`
	Next Reshape `json:"next,omitzero"`
	// Frozen is set if the partition has ended, and its parent takes over its keys.
	Frozen bool `json:"frozen,omitempty"`
}

// Error replies.
const (
	// ErrOutdated means that the record has changed since the step was decided.
	ErrOutdated = "OUTDATED another manager has taken over the replication"
	// ErrRefused means that the step is not for this partition, or not for its access.
	ErrRefused = "ERR the partition cannot take this step of replication"
)

// Priority and OnePartition let a step reach a frozen partition.
var stepSpec = &command.Spec{
	Name: command.StandbyStep, Arity: 3, Format: formats.Standby, Scope: command.OnePartition,
	Flags: command.Write | command.Internal | command.Priority | command.Stale, Run: run, Shorten: pace,
}

var readRecordSpec = &command.Spec{
	Name: "ringkv.standby.record", Arity: 1, Format: formats.Standby, Scope: command.OnePartition,
	Flags: command.ReadOnly | command.Internal | command.Stale,
	Run:   func(c *command.Context, _ [][]byte, r *command.Reply) { r.Bulk(RecordOf(c.Store)) },
}

// Commands lists the internal commands of replication.
var Commands = []*command.Spec{stepSpec, readRecordSpec}

// Call returns the call that takes the step. Its reply is a bulk string with the Progress as JSON.
func (s Step) Call(data []byte) *command.Call {
	return command.NewCall(stepSpec, [][]byte{[]byte(stepSpec.Name), encode(s), data}, 2)
}

// ReadRecord returns the call that reads the record from partition 0. Its reply is a bulk string, which is empty without a record.
func ReadRecord() *command.Call {
	return command.NewCall(readRecordSpec, [][]byte{[]byte(readRecordSpec.Name)}, 2)
}

// encode returns the JSON for a struct of numbers and strings, which cannot fail.
func encode(v any) []byte {
	b, _ := json.Marshal(v)
	return b
}

// Scan returns the data of the Point steps in a batch, and reports whether it has commands other than steps.
func Scan(b batch.Batch) (points [][]byte, hasOthers bool) {
	b.RequestIDs()
	for args, ok := b.Next(nil); ok; args, ok = b.Next(args) {
		var s Step
		if string(args[0]) != stepSpec.Name || len(args) != stepSpec.Arity {
			hasOthers = true
		} else if json.Unmarshal(args[1], &s) == nil && s.Op == Point {
			points = append(points, args[2])
		}
	}
	return points, hasOthers
}

func run(c *command.Context, args [][]byte, r *command.Reply) {
	var s Step
	// The steps in the log of a primary, or of a child that is being copied, are not for this store.
	if json.Unmarshal(args[1], &s) != nil || s.Partition != c.Partition || c.ReplayPrimary == nil || c.Store.IsChildCopy() {
		r.Error(ErrRefused)
		return
	}
	p := partition{Context: c, state: loadState(c.Store, c.Partition)}
	if refusal := p.take(&s, args[2]); refusal != "" {
		r.Error(refusal)
		return
	}
	p.state.Version = s.Version
	p.state.save(c.Store)
	c.TxnProgressed = true // waiting calls try again
	p.progress.Revision, p.progress.Frozen = c.Store.Revision(), c.Store.Slots.Extent() == store.Frozen
	r.Bulk(encode(p.progress))
}

// partition is the environment of one step.
type partition struct {
	*command.Context
	state    state
	progress Progress
}

// take takes a step, or returns an error reply.
func (p *partition) take(s *Step, data []byte) (refusal string) {
	st, following := p.Store, p.Store.Access() >= store.Following
	switch {
	case s.Version < p.state.Version:
		return ErrOutdated
	case s.Op == Record:
		if s.Version != p.state.Version+1 && (s.Version != p.state.Version || !bytes.Equal(data, RecordOf(st))) {
			return ErrOutdated
		}
		st.PutMetadata(store.Replication, recordEntry, data)
	case s.Op == Point:
	case s.Op == Stage && following:
		p.stage(s, data)
	case s.Op == Apply && following:
		return p.apply(s)
	case s.Op == Discard && following:
		p.discard(s)
		p.state.Index = cmp.Or(s.Index, p.state.Index)
	case s.Op == Rewind && following:
		p.ResetTo = p.Now
	case s.Op == Fence:
		p.discard(s)
		st.SetAccess(store.Fenced)
	case s.Op == Follow && st.Access() != store.Writable:
		if p.enter(s.Timeline) {
			p.state.Index = s.Index
			st.SetAccess(store.Following)
		}
	case s.Op == Open:
		p.open(s)
	default:
		return ErrRefused
	}
	return ""
}

// enter moves the partition to a timeline, and reports whether it was in an earlier one.
func (p *partition) enter(timeline uint64) bool {
	if p.state.Timeline >= timeline {
		return false
	}
	p.state.Timeline = timeline
	p.Store.Incoming.Discard() // it refers to positions in the log of the former primary
	return true
}

func (p *partition) open(s *Step) {
	if s.Index != 0 && p.enter(s.Timeline) {
		if p.state.Index = s.Index; s.Revision > p.Store.Revision() {
			p.Store.StartAtRevision(s.Revision)
		}
	}
	p.discard(s)
	p.Store.SetAccess(store.Writable)
}
