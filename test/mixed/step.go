package mixed

import (
	"slices"

	"github.com/ringkv/ringkv/test/history"
)

// step is the unit that the search orders: an operation, or an atomic part of one.
type step struct {
	id      int
	op      *operation
	choices [][]*call // it executes exactly one of these
	reply   string
	keys    []int // the indexes of the keys that it touches
	after   []int // the steps that must precede it in connection order

	watches bool     // it is a WATCH of its one key
	guards  []string // watched keys that must not have changed
}

// stepsOf turns a history into steps, and leaves out the operations that say nothing about the data.
func stepsOf(operations []*operation, ordered func(a, b *operation) bool) []*step {
	guarding := map[*operation]bool{}
	for _, o := range operations {
		if o.watch != nil && o.watch.outcome == history.Answered && o.outcome == history.Answered && o.reply != replyNil {
			guarding[o.watch] = true
		}
	}
	var steps []*step
	parts := map[*operation][]int{}
	for _, o := range operations {
		var after []int
		for _, earlier := range o.predecessors {
			if earlier.outcome == history.Answered && ordered(earlier, o) { // an unknown one may still be in flight
				after = append(after, parts[earlier]...)
			}
		}
		for _, s := range split(o, guarding) {
			s.id, s.op, s.after = len(steps), o, after
			for _, c := range slices.Concat(s.choices...) {
				for _, key := range c.keys() {
					s.keys = append(s.keys, indexOf(key))
				}
			}
			slices.Sort(s.keys)
			s.keys = slices.Compact(s.keys)
			steps, parts[o] = append(steps, s), append(parts[o], s.id)
		}
	}
	return steps
}

// split returns the atomic parts of an operation. guarding has the WATCH operations whose transactions committed.
func split(o *operation, guarding map[*operation]bool) (steps []*step) {
	single := func(command ...string) []*call { return []*call{{commands: [][]string{command}}} }
	command, answered := o.plain(), o.outcome == history.Answered
	switch {
	case o.outcome == history.Refused || !answered && !o.writes():
	case answered && o.reply == replyNil && (o.watch != nil || blocks(command)): // aborted, or timed out
	case command == nil:
		s := &step{choices: [][]*call{o.calls}, reply: o.reply}
		if o.multi && len(o.elements) == len(o.calls) { // a full node may refuse a script within a transaction
			var calls []*call
			for i, c := range o.calls {
				if !isRefusal(o.elements[i]) {
					calls = append(calls, c)
				}
			}
			s.choices, s.reply = [][]*call{calls}, array(slices.DeleteFunc(slices.Clone(o.elements), isRefusal)...)
		}
		if guarding[o.watch] {
			s.guards = o.watch.keys()
		}
		return []*step{s}
	case command[0] == "WATCH":
		for _, key := range command[1:] {
			if guarding[o] {
				steps = append(steps, &step{choices: [][]*call{single("WATCH", key)}, watches: true})
			}
		}
	case command[0] == "BLPOP":
		s := &step{reply: o.reply}
		for _, key := range command[1 : len(command)-1] {
			s.choices = append(s.choices, single("BLPOP", key, "0"))
		}
		return []*step{s}
	default:
		return []*step{{choices: [][]*call{o.calls}, reply: o.reply}}
	}
	return steps
}

// replyChanged is the model's reply for a transaction that must abort.
const replyChanged = "nil, because a watched key has changed"

// results yields every reply and state that the step can lead to. There are several when keys may have expired.
func (s *step) results(from *state, rules Rules, yield func(reply string, next *state)) {
	watcher := uint16(1) << s.op.client
	if s.watches {
		next := *from
		next[s.keys[0]].watchers |= watcher
		yield("", &next)
		return
	}
	start := *from
	for _, key := range s.guards {
		if start.key(key).watchers&watcher == 0 {
			yield(replyChanged, from)
			return
		}
		start.key(key).watchers &^= watcher
	}
	expiring := slices.DeleteFunc(slices.Clone(s.keys), func(i int) bool { return start[i].ttl != shortTTL })
	for expired := range 1 << len(expiring) {
		before := start
		for bit, i := range expiring {
			if expired>>bit&1 == 1 {
				before[i].update()
			}
		}
		for _, calls := range s.choices {
			next := before
			reply := s.run(&next, calls)
			for _, i := range s.keys {
				switch e, was := &next[i], &before[i]; {
				case e.exists != was.exists && keyTypes[i] != streamKey || e.value != was.value:
					e.watchers = 0
				case !rules.ExpiryIsFinal && !e.exists:
					*e = start[i]
				}
			}
			yield(reply, &next)
		}
	}
}

func (s *step) run(on *state, calls []*call) string {
	if !s.op.multi {
		return on.run(calls[0])
	}
	replies := make([]string, len(calls))
	for i, c := range calls {
		replies[i] = on.run(c)
	}
	return array(replies...)
}
