package node

import "github.com/ringkv/ringkv/internal/kv/command"

// maxOptimisticReads limits the lock-free attempts of a read-only transaction, which concurrent writes could otherwise
// starve.
const maxViews = 3

// readOptimistic reads all keys twice without locks. If none has changed in between, the values form a consistent
// snapshot.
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
