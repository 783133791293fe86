package store

import (
	"bytes"
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// Loads holds the cold values that one read or one log entry needs. It lets commands run unchanged, without waiting for the disk.
//
// An attempt to run the commands that meets a stub has missed. It continues with a placeholder, only to discover what else the
// commands need, and all its results are discarded. The owner then releases the store's lock, calls Fetch and makes another attempt.
//
// As a last resort, commands that need too many attempts or too much memory read the disk while they hold the lock; see
// hung_disk.go.
//
// The zero value is ready to use. A Loads is not safe for concurrent use.
type Loads struct {
	tier     *tier
	values   map[valuefile.Ref][]byte // nil for those that are wanted
	wanted   []stubID
	fetched  []stubID
	bytes    int64 // of values, including the wanted ones
	rounds   int   // calls of Fetch
	blocking bool
	recent   map[valuefile.Ref][]byte // the last blocking reads
	timeouts int                      // of waits under the lock
	// overdue is closed when a write has ended that an attempt has stopped waiting for. It may be nil.
	overdue chan struct{}
	err     error
	// reservation is nil for a log entry, and for a read until Reserve.
	reservation *reservation

	// The state of the current attempt.
	missed           bool
	steps, leafBytes int    // what it may still do after a miss
	parent           []byte // the inner node that it read last
}

// stubID identifies a stub: the record of a key, or a leaf.
type stubID struct {
	ref  valuefile.Ref
	key  []byte
	node uint32
}

const (
	maxRounds = 64
	// After a miss, an attempt may visit baseSteps nodes and want baseLeafBytes of leaves, plus an amount for each argument. The
	// base grows with each round. Placeholders can make a search run to the end of a tree, so it starts small.
	baseSteps, stepsPerArg         = 1 << 14, 64
	baseLeafBytes, leafBytesPerArg = 32 << 10, 8 << 10
	// A command that reads more than maxRecallBytes in several values is a scan, whose values stay cold.
	maxRecallBytes = 256 << 10
	maxRecent      = 8
)

// errAbandoned ends a command that has run for long enough with placeholders.
var errAbandoned = errors.New("store: the attempt has missed")

// readFailure is the panic for a cold value that cannot be read, or a failed pass of a Swap; see CatchFailure.
type readFailure struct{ error }

// CatchFailure must be deferred by code that reads cold values outside an attempt. It sets *err if one cannot be read.
func CatchFailure(err *error) {
	switch problem := recover().(type) {
	case nil:
	case readFailure:
		*err = problem.error
	default:
		panic(problem)
	}
}

// begin starts an attempt at commands with that many arguments.
func (l *Loads) begin(t *tier, args int) {
	if l.tier != t { // the store has been replaced
		l.Release()
		*l = Loads{tier: t}
	}
	growth := min(2*l.rounds, 12)
	l.missed, l.parent = false, nil
	l.steps, l.leafBytes = baseSteps<<min(growth, 6)+stepsPerArg*args, baseLeafBytes<<growth+leafBytesPerArg*args
}

// Missed reports whether the last attempt lacked a value, so that its results must be discarded. l may be nil.
func (l *Loads) Missed() bool { return l != nil && l.missed }

// Missed reports whether the running attempt has lacked a value.
func (ti *Tiering) Missed() bool { return ti.loads.Missed() }

// Loads returns the Loads of the running attempt, or nil.
func (ti *Tiering) Loads() *Loads { return ti.loads }

// Err returns the error if a value could not be read. Further attempts are then useless.
func (l *Loads) Err() error { return l.err }

// Try runs a part of an attempt. It ends early if placeholders make it panic.
func (l *Loads) Try(f func()) {
	defer func() {
		if l.missed {
			_ = recover() // a panic that has another cause recurs in the attempt that does not miss
		}
	}()
	f()
}

// step bounds the work that placeholders can cause. l may be nil.
func (l *Loads) step() {
	if l != nil && l.missed {
		if l.steps--; l.steps < 0 {
			panic(errAbandoned)
		}
	}
}

// load returns the bytes that a stub stands for, or nil after a miss. Outside an attempt it reads the disk.
func (ti *Tiering) load(p stubID) []byte {
	l := ti.loads
	if l == nil && ti.isFrozen {
		return ti.tier.readFrozen(p.ref)
	}
	if l == nil {
		return ti.tier.mustRead(p.ref, ti.tier.relief == nil)
	}
	if stored := l.values[p.ref]; stored != nil {
		return stored
	}
	if l.blocking && !l.missed {
		return l.readNow(p)
	}
	l.missed = true
	if l.step(); !l.want(p) {
		panic(errAbandoned)
	}
	return nil
}

// mustRead reads a value. If that fails, it panics with a readFailure.
func (t *tier) mustRead(ref valuefile.Ref, isLocked bool) []byte {
	if isLocked {
		t.Reads.Add(1)
		t.BlockingReads.Add(1)
	}
	stored, err := t.Files.Read(ref)
	if err != nil {
		panic(readFailure{t.fail(err)})
	}
	return stored
}

func (l *Loads) readNow(p stubID) []byte {
	ref, files := p.ref, l.tier.Files
	if stored := l.recent[ref]; stored != nil {
		return stored
	}
	l.tier.Reads.Add(1)
	l.tier.BlockingReads.Add(1)
	var stored []byte
	var err error
	if !l.awaitLocked(func() { stored, err = files.Read(ref) }) {
		l.add(p) // so that the next attempt waits until the disk responds
		panic(errAbandoned)
	}
	if err != nil {
		l.missed, l.err = true, l.tier.fail(err)
		panic(errAbandoned)
	}
	if l.recent == nil || len(l.recent) == maxRecent {
		l.recent = make(map[valuefile.Ref][]byte, maxRecent)
	}
	l.recent[ref] = stored
	return stored
}

// want adds a value to the next Fetch. It returns false if the attempt has asked for enough.
func (l *Loads) want(p stubID) bool {
	if _, known := l.values[p.ref]; known {
		return true
	}
	length := int64(p.ref.Length)
	switch {
	case l.blocking, p.node != 0 && l.leafBytes < 0 && len(l.wanted) > 0:
		return false
	case l.bytes > 0 && l.bytes+length > l.tier.loadLimit:
		l.blocking = len(l.wanted) == 0 // otherwise the value may be wanted only because of a placeholder
		return false
	case p.node != 0:
		l.leafBytes -= int(length)
	}
	l.add(p)
	return true
}

// add is want without its limits.
func (l *Loads) add(p stubID) {
	if l.values == nil {
		l.values = map[valuefile.Ref][]byte{}
	}
	p.key = bytes.Clone(p.key)
	l.values[p.ref] = nil
	l.wanted = append(l.wanted, p)
	l.bytes += int64(p.ref.Length)
}

// Fetch reads the values that the last attempt has missed. The caller must not hold the store's lock. An error is also the store's
// Failure.
func (l *Loads) Fetch() error { return l.fetch(l.tier.Files.ReadAll) }

// TryFetch is Fetch for a read that another node can serve. After ErrStalled, the values are still missed.
func (l *Loads) TryFetch() error { return l.fetch(l.tier.tryReadAll) }

func (l *Loads) fetch(readAll func([]valuefile.Ref) ([][]byte, error)) error {
	if l.overdue != nil {
		<-l.overdue
	}
	l.rounds++
	l.missed, l.blocking = false, l.blocking || l.rounds >= maxRounds
	if l.err != nil {
		l.Release()
		return l.err
	}
	if len(l.wanted) == 0 {
		return nil
	}
	t, refs := l.tier, make([]valuefile.Ref, len(l.wanted))
	for i, p := range l.wanted {
		refs[i] = p.ref
	}
	start := time.Now()
	found, err := readAll(refs)
	if errors.Is(err, ErrStalled) {
		l.missed = true
		return err
	}
	if t.Reads.Add(uint64(len(refs))); t.ObserveFetch != nil {
		t.ObserveFetch(time.Since(start))
	}
	if err != nil {
		l.missed, l.err = true, t.fail(err)
		l.Release()
		return err
	}
	for i, p := range l.wanted {
		if found[i] == nil { // the cleaner has moved it
			delete(l.values, p.ref)
			l.bytes -= int64(p.ref.Length)
		} else {
			l.values[p.ref], l.fetched = found[i], append(l.fetched, p)
		}
	}
	l.wanted = nil
	return nil
}

// SelectHot is called after the attempt that did not miss. It selects the fetched values that should return to memory, because this
// was not their first read, and reports whether there are any.
func (l *Loads) SelectHot() bool {
	fetched := l.fetched
	if l.fetched = nil; len(fetched) == 0 || len(fetched) > 1 && l.bytes > maxRecallBytes || l.bytes > l.tier.loadLimit {
		return false
	}
	size := int64(0)
	for _, p := range fetched {
		if l.tier.isRepeated(p.ref) {
			l.fetched, size = append(l.fetched, p), size+int64(p.ref.Length)
		}
	}
	return len(l.fetched) > 0 && l.tier.MayRecall != nil && l.tier.MayRecall(size)
}

// RecallHot puts the values that SelectHot has selected back into memory. The caller must hold the write lock.
func (ti *Tiering) RecallHot(l *Loads) {
	for _, p := range l.fetched {
		ti.replaceStub(p, l.values[p.ref], valuefile.Ref{})
	}
}

// MayReadToExpire reports whether finding out if a key has expired at now may need a cold leaf, because that depends on the fields
// of a large hash. The caller must hold the read lock.
func (ti *Tiering) MayReadToExpire(now int64) bool {
	return ti.keys.nodes.cold > 0 && ti.keys.collections[Hash] > 0 && ti.keys.expiry.earliest < now
}
