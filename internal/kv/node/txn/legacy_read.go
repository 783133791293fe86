package txn

import "github.com/ringkv/ringkv/internal/kv/commands/twophase"

// readTwice carries out strategy.ReadTwice. It reads the versions of all keys, and then their values, unless one has changed in between.
func (t *txn) readTwice() (again bool) {
	plan, from := t.plan, t.requester()
	requests := make([]twophase.Request, len(plan.Participants))
	for i, at := range plan.Participants {
		requests[i] = plan.ReadVersions(at)
	}
	for i, versions := range t.readRound(from, requests) {
		var ok bool
		if requests[i], ok = plan.ValidatedRead(plan.Participants[i], versions); !ok {
			return t.abort(versions)
		}
	}
	t.call.Allowance().Restart() // a deferred call has reserved memory only for its values
	from.isRead, from.noTouch = true, t.call.NoTouch
	results := t.readRound(from, requests)
	if t.outgrewRead() {
		return true
	}
	for i, r := range results {
		switch {
		case r.Status == twophase.Changed:
			t.svc.countRetry(RetryChanged)
			return true
		case !plan.SetReads(plan.Participants[i], r):
			return t.abort(r)
		}
	}
	return t.finishRead()
}
