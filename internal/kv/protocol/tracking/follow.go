package tracking

import (
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

const (
	// replyTimeout is the time allowed for a request beyond its wait. It covers an election.
	replyTimeout = 2 * time.Second
	// retryAfter is the delay after a failed poll.
	retryAfter = 20 * time.Millisecond
)

// follow returns the state of a partition, and starts polling its changes if necessary.
func (t *Tracker) follow(number uint32) *partition {
	if p := t.partitions[number]; p != nil {
		return p
	}
	return t.followFrom(number, t.source.Reached(number))
}

// followFrom is like follow, given a revision that the partition has reached, or 0 if none is known.
func (t *Tracker) followFrom(number uint32, reached uint64) *partition {
	p := t.partitions[number]
	if p == nil {
		p = &partition{number: number, keys: map[string][]reader{}, syncedAt: t.now()}
		if reached > 0 {
			p.started, p.startRevision, p.position = true, reached, reached
		}
		t.partitions[number] = p
		go t.run(p)
	}
	return p
}

// run polls the changes of a partition for as long as they are needed.
func (t *Tracker) run(p *partition) {
	for {
		request, needed := t.nextRequest(p)
		if !needed {
			return
		}
		spec, args := operations.ChangesArgs(&request)
		call := command.NewCall(spec, args, 2)
		call.Deadline = time.Now().Add(request.Wait + replyTimeout)
		sent := t.now()
		t.source.Submit([]*command.Call{call})
		time.Sleep(t.handleReply(p, call.Wait(), sent))
	}
}

// nextRequest returns the next poll, or drops the partition if no client needs it.
func (t *Tracker) nextRequest(p *partition) (r operations.ChangesRequest, needed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if d := t.source.SlotMap(); d != nil && d.IsMerged(p.number) {
		t.invalidateAll(p, unknown) // its keys now change in the parent
		delete(t.partitions, p.number)
		return r, false
	}
	now := t.now()
	if len(p.keys) > 0 || len(t.prefixes) > 0 {
		p.lastUsed = now
	} else if len(t.clients) == 0 || now-p.lastUsed > sweepInterval {
		delete(t.partitions, p.number)
		return r, false
	}
	// Do not limit the size: a reply proves freshness only if it is complete, and leaders keep only a few MiB.
	r = operations.ChangesRequest{Partition: p.number, After: operations.FromNow, Names: true, Bytes: math.MaxInt32}
	if p.started {
		r.After, r.Wait = p.position, pollWait
	}
	return r, true
}

// handleReply processes the reply to a poll that was sent at time sent, and returns the delay before the next poll.
func (t *Tracker) handleReply(p *partition, reply []byte, sent time.Duration) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, compacted := operations.Compacted(reply); compacted {
		t.resync(p)
		return 0
	}
	if _, ahead := operations.Ahead(reply); ahead {
		t.resync(p)
		return 0
	}
	if len(reply) == 0 || reply[0] == '-' {
		return retryAfter
	}
	changes, err := operations.DecodeChanges(reply)
	if err != nil {
		return retryAfter
	}
	t.applyChanges(p, changes, sent)
	if len(changes.Changes) == 0 {
		return 0
	}
	return pollInterval
}

// resync starts following a partition afresh after changes were missed.
func (t *Tracker) resync(p *partition) {
	p.started = false
	t.invalidateAll(p, unknown)
}
