package twophase

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// In one partition, all commands of a transaction run at the time of their batch. The participants of a plan apply different batches, so
// a key could expire between them. A plan whose writes depend on the time therefore locks the primary too, and every LOCK reports its
// time. All participants execute their commands at the latest of those times. It is late enough that no client has seen a key gone that
// is live then, and expired keys are not deleted while they are locked.

// commonTime holds the calls that a plan adds to its LOCK steps.
type commonTime struct {
	clocks   []*command.Call // an empty CHECK for each participant
	expiries []*command.Call // PEXPIRETIME for each watched key that existed
}

// UseCommonTime makes the participants execute their writes at the same time, if that can make a difference. It needs
// formats.Workspaces, and must be called before the first step.
func (p *Plan) UseCommonTime() {
	if p.writes == nil || len(p.Participants) == 1 || !slices.ContainsFunc(p.Participants, p.dependsOnTime) {
		return
	}
	p.reads, p.time = routing.NewFanout(p.Router), new(commonTime)
	expireTime := p.call.Spec.Table().Lookup([]byte("pexpiretime"))
	for _, at := range p.Participants {
		check := NewCheck(0).Request(at.Partition)
		p.time.clocks = append(p.time.clocks, p.reads.AddTo(at.Partition, check.Spec, check.Args))
		for _, w := range at.watched {
			if w.Existed() {
				p.time.expiries = append(p.time.expiries, p.reads.AddTo(at.Partition, expireTime, [][]byte{[]byte(expireTime.Name), w.Key}))
			}
		}
	}
}

// dependsOnTime reports whether a participant has a command on keys other than MSET and a SET without options. Those need no lock on the
// primary, which saves a log entry.
func (p *Plan) dependsOnTime(at *Participant) bool {
	return slices.ContainsFunc(p.writes.Calls(at.Partition), func(c *command.Call) bool {
		return c.Spec.HasKeys() && c.Spec.Name != "mset" && (c.Spec.Name != "set" || len(c.Args) > 3)
	})
}

// SetCommonTime fixes the time of the writes once all locks are held, if they need one. It returns false if a watched key has
// expired by then, and the transaction must abort.
func (p *Plan) SetCommonTime() (unchanged bool) {
	if p.time == nil {
		return true
	}
	now := int64(0)
	for _, c := range p.time.clocks {
		_, lockedAt, ok := NewCheck(0).Changed(c.Out.Buf)
		if !ok {
			return true // a participant had no memory for the reply, so each uses its own time
		}
		now = max(now, lockedAt)
	}
	p.writes.Prepend(clockSpec, [][]byte{[]byte(clockSpec.Name), appendNumbers(nil, uint64(now))})
	return !slices.ContainsFunc(p.time.expiries, func(c *command.Call) bool {
		expireAt, _, _ := command.ReplyHeader(c.Out.Buf, ':')
		return expireAt > 0 && expireAt < now
	})
}
