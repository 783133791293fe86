package state

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file runs reads and entries on a store with cold values; see store.Loads. An entry that misses is undone as a whole, so nothing
// ever sees a part of one.

// readCold makes an attempt at a read. It releases the read lock, which the caller must hold.
func (s *Store) readCold(c *command.Call, now int64, partition, partitions uint32, databases ring.Layout) {
	mark := c.Out.Mark()
	l := s.readers.Try(s.data, s.writes+1, c.Loads, len(c.Args), func(view *store.Store) {
		s.contexts.Read(c, view, now, partition, partitions, databases)
	})
	s.mu.RUnlock()
	if c.Loads = nil; l.Missed() {
		c.Out.Rewind(mark)
		c.Loads, c.WasCold, c.NeedsOffload, c.Locked = l, true, c.Inline, false
	} else if l != nil {
		// A deferred read will be repeated, which must not make its values look hot.
		if _, _, deferred := c.Deferred(); !deferred && !c.Inline && l.SelectHot() {
			s.Update(func(st *store.Store) { st.Tiering.RecallHot(l) })
		}
		l.Release()
	}
}

// Peek is like View, but never reads the disk; see store.Store.Peek.
func (s *Store) Peek(f func(*store.Store)) (missedBytes int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.data.Peek(f)
}

// Fetch is like View for a function that reads about that many keys. It waits for their cold values without the lock, and calls f again
// until f has not missed any; see store.Loads. The values stay cold.
func (s *Store) Fetch(keys int, f func(*store.Store)) error {
	return s.fetch(keys, f, (*store.Loads).Fetch)
}

// TryFetch is Fetch for a read that another node can serve. It may return store.ErrStalled.
func (s *Store) TryFetch(keys int, f func(*store.Store)) error {
	return s.fetch(keys, f, (*store.Loads).TryFetch)
}

// GivesUp reports whether reads of cold values end with store.ErrStalled at the moment.
func (s *Store) GivesUp() bool { return s.data.Tiering.GivesUp() }

func (s *Store) fetch(keys int, f func(*store.Store), fetchMissed func(*store.Loads) error) error {
	var l *store.Loads
	for {
		s.View(func(st *store.Store) {
			if l != nil || st.Tiering.HasCold() {
				l = s.readers.Try(st, s.writes+1, l, keys, f)
			} else {
				f(st)
			}
		})
		if !l.Missed() {
			l.Release()
			return nil
		}
		if err := fetchMissed(l); err != nil {
			return err
		}
	}
}

// Failure returns the error if the store has lost a cold value.
func (s *Store) Failure() error { return s.data.Tiering.Failure() }

// HasCold reports whether any value is in a file.
func (s *Store) HasCold() (cold bool) {
	s.View(func(st *store.Store) { cold = st.Tiering.HasCold() })
	return cold
}

// CloseFiles releases the value files of a store that is no longer used.
func (s *Store) CloseFiles() { s.data.CloseFiles() }

// Hashes returns the store's revision, store.Store.Hash and store.Store.MetadataHash. It does not hold the lock while it reads cold values.
func (s *Store) Hashes() (revision, hash, metadataHash uint64, err error) {
	cold := false
	read := func(st *store.Store) { revision, hash, metadataHash = st.Revision(), st.Hash(), st.MetadataHash() }
	s.View(func(st *store.Store) {
		if cold = st.Tiering.HasCold(); !cold {
			read(st)
		}
	})
	if cold {
		var frozen *store.Store
		var release func()
		s.Update(func(st *store.Store) { frozen, release = st.Freeze() })
		defer s.Update(func(*store.Store) { release() })
		defer store.CatchFailure(&err)
		read(frozen)
	}
	return revision, hash, metadataHash, nil
}

// executeCold is execute for a store with cold values. If the entry misses, it has no effect and returns what it needs.
func (m *Machine) executeCold(e Entry, o Observer) (n int, missed *store.Loads, err error) {
	ctx, st := &m.context, m.context.Store
	args, mayMiss := m.inspect(e.Batch)
	if !e.MayMiss || !mayMiss && !st.Tiering.MayReadToExpire(e.Batch.Now) {
		defer store.CatchFailure(&err)
		n, err = m.execute(&e.Batch, o)
		return n, nil, err
	}
	l, before := e.Loads, *ctx
	if l == nil {
		l = new(store.Loads)
	}
	m.held.Observer, m.loads = o, l
	st.BeginAttempt(l, args)
	n, err = m.execute(&e.Batch, &m.held)
	if m.loads = nil; !st.EndAttempt() {
		m.held.discard()
		*ctx, m.discard = before, command.Reply{}
		m.primary = nil // an interrupted command leaves its context in any state
		return 0, l, l.Err()
	}
	m.held.deliver()
	if l.SelectHot() {
		st.Tiering.RecallHot(l)
	}
	return n, nil, err
}

// inspect returns the number of arguments in a batch, and whether any command may need a value.
func (m *Machine) inspect(b batch.Batch) (args int, mayMiss bool) {
	b.RequestIDs()
	command.TakeGrowthLimit(&b)
	for more := true; more; args += len(m.args) {
		m.args, more = b.Next(m.args)
		if more && !mayMiss {
			spec := m.commands.Executable(m.args)
			mayMiss = spec == nil || !spec.IgnoresValues(m.args)
		}
	}
	return args, mayMiss
}

// tryCommand runs one command of an attempt. After a miss the later commands still run, so that one fetch serves them all.
func (m *Machine) tryCommand(args [][]byte, reply *command.Reply) (err error) {
	m.loads.Try(func() { err = m.commands.Apply(&m.context, args, reply) })
	return err
}

// heldResults is an Observer that passes on the results of an attempt only once that has been kept.
type heldResults struct {
	Observer
	calls   []heldCall
	results []heldResult
	args    [][]byte // of all results
	replies []byte   // of the results without a call
}

type heldCall struct {
	*command.Call
	mark command.ReplyMark
}

type heldResult struct {
	Result
	index, argsEnd int
	copied         command.Reply // replaces Reply if that is nil
}

// Call implements Observer.
func (h *heldResults) Call(i int) *command.Call {
	c := h.Observer.Call(i)
	if c != nil {
		h.calls = append(h.calls, heldCall{c, c.Out.Mark()})
	}
	return c
}

// Executed implements Observer.
func (h *heldResults) Executed(i int, r Result) {
	h.args = append(h.args, r.Args...)
	held := heldResult{Result: r, index: i, argsEnd: len(h.args)}
	if len(h.calls) == 0 || r.Reply != &h.calls[len(h.calls)-1].Out { // the next command reuses the machine's reply
		from := len(h.replies)
		h.replies = append(h.replies, r.Reply.Buf...)
		held.Reply, held.copied = nil, *r.Reply
		held.copied.Buf = slices.Clip(h.replies[from:])
	}
	h.results = append(h.results, held)
}

func (h *heldResults) deliver() {
	from := 0
	for i := range h.results {
		r := &h.results[i]
		if r.Reply == nil {
			r.Reply = &r.copied
		}
		r.Args, from = h.args[from:r.argsEnd], r.argsEnd
		h.Observer.Executed(r.index, r.Result)
	}
	h.reset()
}

func (h *heldResults) discard() {
	for _, c := range slices.Backward(h.calls) {
		c.Out.Rewind(c.mark)
	}
	h.reset()
}

// maxKeptResults is the capacity up to which the buffers of heldResults are reused.
const maxKeptResults = 1 << 10

func (h *heldResults) reset() {
	clear(h.calls)
	clear(h.results)
	clear(h.args)
	*h = heldResults{calls: h.calls[:0], results: h.results[:0], args: h.args[:0], replies: h.replies[:0]}
	if cap(h.args) > maxKeptResults || cap(h.replies) > 16*maxKeptResults {
		*h = heldResults{}
	}
}
