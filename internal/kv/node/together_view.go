package node

import "github.com/ringkv/ringkv/internal/kv/command"

// maxViews is how often a call that only reads is tried without locks. Others may write its keys all the time.
const maxViews = 3

// view reads all keys twice: if none has changed, what was read is of one moment.
func (t *together) view() {
	places := t.plan.Places
	t.all(places, t.deadline(), t.carry, t.plan.Ask, func(asked [][]byte) {
		next := 0
		for i, at := range places {
			if _, _, ok := t.plan.View(at, asked[i]); !ok {
				t.fail(asked[i])
				return
			}
		}
		t.all(places, t.deadline(), t.carry, func(at *command.Place) (*command.Spec, [][]byte) {
			spec, args, _ := t.plan.View(at, asked[next])
			next++
			return spec, args
		}, t.viewed)
	})
}

func (t *together) viewed(replies [][]byte) {
	for i, at := range t.plan.Places {
		switch {
		case t.plan.Locked(at, replies[i]):
		case command.HasChanged(replies[i]):
			t.begin()
			return
		default:
			t.fail(replies[i])
			return
		}
	}
	t.compute(func([]*command.Place) {
		if !t.lacks() {
			t.succeed()
		}
	})
}
