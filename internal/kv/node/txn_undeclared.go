package node

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// maxListed limits the undeclared or pattern-matched keys of a command, all of which are locked while it runs.
const maxListed = 100_000

var keysSpec = catalog.Commands.Lookup([]byte("keys"))

// addMissingKeys adds the keys that the last attempt lacked, and restarts the transaction.
func (t *txn) addMissingKeys() {
	if len(t.plan.Missing) > maxListed {
		t.refuse(fmt.Sprintf("ERR the command accesses more than %d undeclared keys: use a single-partition database (SELECT 1)",
			maxListed))
		return
	}
	t.undeclaredKeys = append(t.undeclaredKeys, t.plan.Missing...)
	if !t.inquiries.HasPending() {
		t.expandPatterns(t.plan.Unlisted)
		return
	}
	t.node.afterFunc(0, func() { // answering may block
		t.inquiries.Answer(t.call.Client)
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
	ask := command.NewCall(keysSpec, [][]byte{[]byte(keysSpec.Name), pattern}, 2)
	ask.OnComplete = func(ask *command.Call) {
		names, ok := command.Elements(ask.Out.Buf)
		switch {
		case !ok:
			t.answer(ask.Out.Buf)
			return
		case len(names) > maxListed:
			t.refuse(fmt.Sprintf("ERR more than %d keys match '%s': use a single-partition database (SELECT 1)", maxListed, pattern))
			return
		}
		for _, name := range names {
			key, _ := command.Text(name)
			t.undeclaredKeys = append(t.undeclaredKeys, key)
		}
		if t.listed == nil {
			t.listed = map[string]struct{}{}
		}
		t.listed[string(pattern)] = struct{}{}
		t.expandPatterns(patterns[1:])
	}
	t.node.afterFunc(0, func() { t.node.Submit([]*command.Call{ask}) }) // KEYS may be slow, so do not block this goroutine
}
