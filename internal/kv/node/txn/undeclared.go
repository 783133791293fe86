package txn

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// maxListed limits the undeclared or pattern-matched keys of a command, all of which are locked while it runs.
const maxListed = 100_000

// addMissingKeys adds the keys that the last attempt lacked, and restarts the transaction.
func (t *txn) addMissingKeys() {
	if len(t.plan.Missing) > maxListed {
		t.refuse(fmt.Sprintf("ERR the command accesses more than %d undeclared keys: use a single-partition database (SELECT 1)",
			maxListed))
		return
	}
	t.undeclaredKeys = append(t.undeclaredKeys, t.plan.Missing...)
	if !t.queries.HasPending() {
		t.expandPatterns(t.plan.Unlisted)
		return
	}
	t.svc.rt.AfterFunc(0, func() { // answering may block
		t.queries.Answer(t.call.Client)
		t.expandPatterns(t.plan.Unlisted)
	})
}

// expandPatterns adds the keys that match the patterns, and restarts the transaction. A key that is created later is
// ordered after the transaction.
func (t *txn) expandPatterns(patterns [][]byte) {
	if len(patterns) == 0 {
		t.begin()
		return
	}
	pattern := patterns[0]
	call := catalog.Commands.ListKeys(pattern)
	call.OnComplete = func(call *command.Call) {
		names, ok := command.ListedKeys(pattern, call.Out.Buf)
		switch {
		case !ok:
			t.answer(call.Out.Buf)
			return
		case len(names) > maxListed:
			t.refuse(command.TooManyMatches(pattern, maxListed))
			return
		}
		t.undeclaredKeys = append(t.undeclaredKeys, names...)
		if t.listed == nil {
			t.listed = map[string]struct{}{}
		}
		t.listed[string(pattern)] = struct{}{}
		t.expandPatterns(patterns[1:])
	}
	t.svc.rt.AfterFunc(0, func() { t.svc.router.Submit([]*command.Call{call}) }) // KEYS may be slow, so do not block this goroutine
}
