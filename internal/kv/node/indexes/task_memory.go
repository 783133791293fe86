package indexes

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// A task reserves memory as it needs it. It cannot wait at that point, because it may hold a store's lock or a turn on a CPU. So if the
// budget lacks the memory, the task frees all that it has, queues for more than it needed, and starts over.
//
// A task of a client holds memory while it waits for other nodes, whose clients' tasks may be waiting for this node. So that they do not
// block each other, tasks of peers overtake the queue, and the tasks of clients leave room for them. If one still has to wait, it soon
// gives up, and the task of its client starts over too.

const (
	// reserveStep is the amount of memory that a task may use without a reservation, and by which it reserves more.
	reserveStep = 128 << 10
	// maxPeerWait is how long the task of a peer waits for memory.
	maxPeerWait = time.Second
)

// errNoMemory ends an attempt for which the budget lacks task.need.
var errNoMemory = errors.New("OOM the memory budget is exhausted")

// isPeerBusy reports whether an error says that other clients are using the budget of another node.
func isPeerBusy(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "OOM the request needs") && strings.Contains(err.Error(), "try again later")
}

// reserve is the index.Reading.Reserve of the part that is being made.
func (t *task) reserve(bytes int64) error {
	t.need = t.held + bytes
	lacks := t.need - t.account.Reserved()
	switch {
	case t.need <= reserveStep, lacks <= 0:
	case t.isForPeer && t.account.TryOverdraw(lacks+reserveStep):
	case !t.isForPeer && t.account.TryReserve(lacks+reserveStep):
	default:
		return errNoMemory
	}
	return nil
}

// hold reserves memory until the attempt ends.
func (t *task) hold(bytes int64) error {
	t.held += bytes
	return t.reserve(0)
}

// withMemory repeats an attempt until it has had the memory that it needs.
func (t *task) withMemory(attempt func() error) error {
	clock, maxWait := t.config.Runtime.Clock, budget.MaxWait
	if t.isForPeer {
		maxWait = maxPeerWait
	}
	var granted, giveUpAt int64
	for {
		t.held, t.need = 0, 0
		err := attempt()
		isBusy := isPeerBusy(err)
		if !isBusy && !errors.Is(err, errNoMemory) {
			return err
		}
		t.account.ReleaseAll()
		if giveUpAt == 0 {
			giveUpAt = clock.Monotonic() + maxWait.Nanoseconds()
		}
		switch {
		case isBusy && clock.Monotonic() > giveUpAt:
			return err
		case isBusy:
			granted = t.nextGrant(0)
		case t.need > t.config.Budget.Capacity():
			return t.refusal(t.need)
		default:
			granted = t.nextGrant(granted)
		}
		if err := t.waitForMemory(granted, giveUpAt); err != nil {
			return err
		}
	}
}

// largestShare returns the most that a task reserves without knowing that it needs it. Other consumers may never release the rest.
func largestShare(b *budget.Budget) int64 { return b.Capacity() / 8 * 7 }

// nextGrant returns the memory for another attempt. The last one may have ended long before it knew all that it needs. Queries are bound
// by the CPUs, so little is lost if only a few have memory at a time.
func (t *task) nextGrant(last int64) int64 {
	b := t.config.Budget
	guess := max(t.need+t.need/8, 2*last)
	if !t.isForPeer {
		guess = max(guess, b.Capacity()/4)
	}
	return max(t.need, min(guess, largestShare(b)))
}

// waitForMemory reserves bytes for a task that holds nothing, or gives up at a monotonic time.
func (t *task) waitForMemory(bytes, giveUpAt int64) error {
	asked := bytes
	switch {
	case t.isForPeer:
		t.account.Force(1) // a waiter that holds memory overtakes the others
	case t.usesPeers:
		asked = max(bytes, min(2*bytes, largestShare(t.config.Budget)))
	}
	done := make(chan error, 1)
	t.account.Wait(asked, func(err error) { done <- err })
	for {
		isDone, refused := t.poll(done)
		switch {
		case isDone && refused == nil:
			t.account.HandOverPart(asked - bytes)
			return nil
		case isDone:
			return refusalError(&budget.Refusal{Need: t.need, Capacity: t.config.Budget.Capacity()})
		case t.config.Runtime.Clock.Monotonic() > giveUpAt:
			return t.refusal(t.need)
		}
		if err := t.check(); err != nil {
			return err
		}
	}
}

// poll waits for the end of a reservation, for at most maxPoll.
func (t *task) poll(done <-chan error) (isDone bool, err error) {
	if t.config.Runtime.IsSimulated() { // which has no other way to wait
		if len(done) == 0 {
			_ = t.config.sleep(maxPoll) // task.check returns its error
			return false, nil
		}
		return true, <-done
	}
	select {
	case err := <-done:
		return true, err
	case <-time.After(maxPoll):
		return false, nil
	}
}

func (t *task) refusal(need int64) error { return refusalError(t.config.Budget.Refuse(need)) }

func refusalError(r *budget.Refusal) error {
	return fmt.Errorf("OOM %w; lower the LIMIT of the search, or return fewer fields", r)
}
