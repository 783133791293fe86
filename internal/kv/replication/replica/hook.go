package replica

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

// A Hook is a component that takes part in the leader's work. Each replica has its own hooks. The owner calls them in a
// fixed order, once per batch or tick and never per command. They must not block.
//
// Hooks keep no replicated state. They decide what goes into the log and when, but not what an entry does.
type Hook interface {
	// Prepare is called whenever the leader could propose an entry, before it takes a batch from the queue. Only here
	// may the hook call Leader.Propose.
	Prepare()
	// Admit receives the batch that is about to be proposed, which may be empty, and returns it with requests removed
	// or added. The hook must finish or requeue each request that it removes, now or later. It may reuse the slice or
	// return a buffer of its own, which the replica clears after use.
	Admit(batch []*Request) []*Request
	// Dropped is called if a batch did not reach the log. It returns the batch without the requests that the hook
	// takes back; the replica rejects or requeues the others.
	Dropped(batch []*Request) []*Request
	// Applied is called on every replica after an entry was applied and its requests were finished.
	Applied(Applied)
	// Tick is called on every replica with the monotonic time.
	Tick(now int64)
	// Notify is called when the replica's role or state changes.
	Notify(Event)
}

// Applied describes an applied entry. Its slices are valid only during the call to Hook.Applied.
type Applied struct {
	state.Effects
	// Unattended is set if a command had no request at this replica: a hook or another leader proposed it, or its
	// caller stopped waiting.
	Unattended bool
}

// Event is a change of a replica's role or state.
type Event uint8

// The events.
const (
	// Elected means that the replica became the leader. It may not have applied its whole log yet.
	Elected Event = iota
	// SteppedDown means that the replica is not the leader, so hooks must finish or requeue the requests that they
	// hold. It may be reported repeatedly.
	SteppedDown
	// SlotsChanged means that the leader has applied a split, a step of a merge or a change of layout, so the keys of held
	// requests may have moved.
	SlotsChanged
	// StateLoaded means that the state comes from a snapshot, at startup or from the leader. Hooks have not seen the
	// entries that the snapshot covers.
	StateLoaded
	// WritesDeferred means that proposed writes are about to return to the front of the queue. Hooks must requeue the
	// writes that they hold, which may come later in the same pipeline.
	WritesDeferred
)

// Hooks holds the components of one replica.
type Hooks struct {
	// All lists every component, in the order in which they are called.
	All []Hook
	// Three of them have further duties. Each may be nil, which disables the feature.
	Retries Retries
	Locks   Locks
	Waiters Waiters
}

// Retries is the component that makes retried writes execute at most once.
type Retries interface {
	// Deduplicate finishes the writes that an earlier leader executed or may have executed, and returns the rest,
	// reusing batch. It runs before any check that could reject a write.
	Deduplicate(batch []*Request) []*Request
	// Record is called on every replica for each command that has a request ID, under the store's write lock.
	Record(state.Result)
}

// Locks is the component that holds back writes to keys that transactions have locked.
type Locks interface {
	// LockInFlight reports whether an entry that may lock keys is still unapplied. The replica proposes nothing until
	// it is applied.
	LockInFlight() bool
	// Drain is called instead of Admit during a write pause. It rejects the queued steps that would start or commit a
	// transaction and, unless the state is already frozen, returns those that release locks, to be proposed.
	Drain(frozen bool) []*Request
	// ExtendDeadlines adds by nanoseconds to the deadlines of the writes that are held back.
	ExtendDeadlines(by int64)
	// Release returns the writes that are held back to the queue, if any of them matches.
	Release(match func(*Request) bool)
}

// Waiters is the component that holds blocking commands.
type Waiters interface {
	// Finish receives every outcome of a request that has a Wait or Reserves, and passes it to the host unless the command
	// keeps waiting.
	Finish(req *Request, o Outcome)
	// KeyListener returns the state.Entry.OnKeyReady function for the next entry, or nil.
	KeyListener() func(key []byte)
	// End makes the waiter with the given ID time out, if it exists.
	End(id uint64)
	// Return finishes the matching waiters with NotExecuted, except those already proposed.
	Return(match func(*Request) bool)
}

// EndWait calls Waiters.End.
func (r *Replica) EndWait(id uint64) { r.hooks.Waiters.End(id) }

// ReturnWaits calls Waiters.Return.
func (r *Replica) ReturnWaits(match func(*Request) bool) { r.hooks.Waiters.Return(match) }

// With returns the hooks with another component, which is called last.
func (h Hooks) With(last Hook) Hooks {
	h.All = append(slices.Clip(h.All), last)
	return h
}

func (h Hooks) notify(e Event) {
	for _, hook := range h.All {
		hook.Notify(e)
	}
}

// BaseHook implements Hook and does nothing. Hooks embed it and override the methods that they need.
type BaseHook struct{}

// Prepare implements Hook.
func (BaseHook) Prepare() {}

// Admit implements Hook.
func (BaseHook) Admit(batch []*Request) []*Request { return batch }

// Dropped implements Hook.
func (BaseHook) Dropped(batch []*Request) []*Request { return batch }

// Applied implements Hook.
func (BaseHook) Applied(Applied) {}

// Tick implements Hook.
func (BaseHook) Tick(int64) {}

// Notify implements Hook.
func (BaseHook) Notify(Event) {}

// withDefaults fills in the missing components.
func (h Hooks) withDefaults(host Host) Hooks {
	none := passThrough{host}
	h.Retries, h.Locks, h.Waiters = cmp.Or[Retries](h.Retries, none), cmp.Or[Locks](h.Locks, none), cmp.Or[Waiters](h.Waiters, none)
	return h
}

// passThrough implements Retries, Locks and Waiters without holding back any request.
type passThrough struct{ host Host }

func (passThrough) Deduplicate(batch []*Request) []*Request { return batch }
func (passThrough) Record(state.Result)                     {}
func (passThrough) LockInFlight() bool                      { return false }
func (passThrough) Drain(bool) []*Request                   { return nil }
func (passThrough) ExtendDeadlines(int64)                   {}
func (passThrough) Release(func(*Request) bool)             {}
func (p passThrough) Finish(req *Request, o Outcome)        { p.host.Finish(req, o) }
func (passThrough) KeyListener() func([]byte)               { return nil }
func (passThrough) End(uint64)                              {}
func (passThrough) Return(func(*Request) bool)              {}
