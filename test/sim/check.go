package sim

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/test/history"
)

// toHistory converts o for the linearizability checker.
func (o *operation) toHistory() *history.Operation {
	h := &history.Operation{
		Client: o.client, Commands: o.commands, GuardKey: o.guardKey, Guard: o.guard,
		Outcome: history.Unknown, Reply: o.reply, Call: o.call, Return: o.ret,
	}
	switch o.outcome {
	case answered:
		h.Outcome = history.Answered
	case rejected:
		h.Outcome = history.Refused
	}
	if h.Commands == nil {
		h.Commands = [][]string{o.args}
	}
	if o.low > 0 {
		h.Step = o.timedStep
	}
	return h
}

// knowsLogOrder reports whether loggedAfter is reliable. It is not if the oracle may have missed a change of layout.
func (c *clients) knowsLogOrder() bool { return !c.w.config.Layouts || c.w.oracle.sawAllEntries }

// check verifies the clients' operations against the log and checks each key's history for linearizability.
func (c *clients) check() {
	if c.w.oracle.powerLoss.at > 0 && !c.w.oracle.sawAllEntries {
		return // the state after the power loss can only be derived from a complete log
	}
	c.recordPowerLoss()
	byKey := map[string][]*history.Operation{}
	for _, o := range c.ops {
		switch {
		case o.timesLogged > 1 && !o.idempotent:
			c.w.fail("a write was executed %d times: %v", o.timesLogged, o)
		case o.write && o.outcome == answered && o.reply != history.NotMet && o.timesLogged == 0 && c.w.oracle.sawAllEntries &&
			!c.w.oracle.powerLoss.mayHaveLost(o):
			c.w.fail("an acknowledged write is in no log: %v", o)
		case o.write && o.outcome == rejected && o.timesLogged > 0:
			c.w.fail("a write that was refused was executed: %v", o)
		}
		if o.low > 0 && !c.w.oracle.sawAllEntries {
			continue // expiry can only be checked with the timestamps of all entries
		}
		if o.prev != nil && c.knowsLogOrder() && o.timesLogged > 0 && o.prev.timesLogged > 0 && c.w.loggedAfter(o.prev, o) {
			c.w.fail("a pipelined write overtook the one before it:\n  %v\n  %v", o.prev, o)
		}
		if c.w.config.Layouts && o.reply == history.NotMet && o.guard == "" {
			continue // a change of layout counts as a change of the watched keys that do not exist
		}
		h := o.toHistory()
		switch {
		case o.outcome == answered:
		case o.lost || o.timesLogged > 0 && o.call < c.w.oracle.powerLoss.at:
			h.AppliedBy = c.w.oracle.powerLoss.at - 1 // no in-flight write outlived the power loss
		case o.write && o.timesLogged > 0 && !c.knowsLogOrder():
		case o.write && o.timesLogged > 0:
			h.AppliedBy = c.latestEffectTime(o)
		case o.write && !c.w.oracle.sawAllEntries && o.outcome != rejected:
		default:
			continue
		}
		byKey[o.key] = append(byKey[o.key], h)
	}
	for _, k := range slices.Sorted(maps.Keys(byKey)) {
		if history.Check(byKey[k], time.Minute) == history.Illegal {
			c.w.fail("the history of %s is not linearizable:\n%s", k, history.Explain(byKey[k], 10*time.Second))
		}
	}
}

// latestEffectTime returns the time by which o, a logged write with an unknown outcome, must have taken effect: the
// earliest reply to a later write of the same key.
func (c *clients) latestEffectTime(o *operation) int64 {
	at := int64(math.MaxInt64)
	for _, x := range c.ops[o.id:] {
		if x.key == o.key && x.routingKey == o.routingKey && x.outcome == answered && x.timesLogged > 0 && c.w.loggedAfter(x, o) {
			at = min(at, x.ret)
		}
	}
	return at
}

// expiringValue is the model state of an expiring key. present is false if the key does not exist.
type expiringValue struct {
	present bool
	value   string
	expire  int64 // Unix milliseconds
}

// bulk returns the reply to GET.
func (v expiringValue) bulk() string { return history.Bulk(v.value) }

// timedStep is the model's step function for an operation on an expiring key.
func (o *operation) timedStep(before any) (fits bool, next any) {
	s, _ := before.(expiringValue) // the initial state has another type and means "absent"
	if !o.write {
		return isValidExpiringRead(s, o), s
	}
	reply, next := expiringSetStep(s, o)
	return o.outcome != answered || o.reply == reply, next
}
