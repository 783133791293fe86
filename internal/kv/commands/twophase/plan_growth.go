package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Growth estimates how many bytes a participant's writes add beyond what the client sent. It must be called after
// PlanWrites, with the participant's store locked for reading. If st lacks the keys, the estimate assumes that they are
// new.
func (p *Plan) Growth(participant *Participant, st *store.Store) (sum int64) {
	calls := p.writes.Calls(participant.Partition)
	if len(calls) == 0 {
		return 0
	}
	moved := int64(0) // includes values from other participants
	for _, c := range calls {
		sum += c.Growth(st)
		if c.Spec.Flags&command.DenyOOM != 0 {
			moved += int64(batch.CommandSize(c.Args))
		}
	}
	return sum + max(0, moved-int64(batch.CommandSize(p.call.Args)))
}

// LacksMemory reports whether a reply that PlanWrites needs was omitted because it exceeds a node's memory budget. It
// is called once all participants are locked.
func (p *Plan) LacksMemory() bool {
	for _, at := range p.Participants {
		for _, c := range p.reads.Calls(at.Partition) {
			if Decode(c.Out.Buf).Status == NoMemory {
				return true
			}
		}
	}
	return false
}
