package replica

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const (
	// minExpiryTicks is the interval between sweeps for expired keys, as in Redis. While sweeps find at most fewExpired
	// keys, the interval grows up to maxExpiryTicks, because each sweep costs a log entry.
	minExpiryTicks = 2
	maxExpiryTicks = 20
	fewExpired     = 32
	// expiryBatch is about how many keys and hash fields a sweep deletes, and how many fields expireCommand deletes
	// each time that it names a hash. The batch grows up to maxExpiryBatch while writes outpace it.
	expiryBatch    = 1000
	maxExpiryBatch = 256 * expiryBatch
	// maxExpiryBytes bounds the key names in one entry.
	maxExpiryBytes = 4 << 20
	// sweepStepKeys is the batch size that pays for one call of Store.Expired, which visits up to about 10,000 keys.
	// So the batch fills, and sweeps run back to back, while more than 2.5 % of the keys have expired.
	sweepStepKeys = 250
	// expireCommand deletes those of its keys that have expired, and expired fields of the others.
	expireCommand = "ringkv.expire"
)

// sweeper schedules a leader's sweeps for expired keys.
type sweeper struct {
	next, interval uint64 // ticks: the next sweep, and the interval before it
	// term and sequence identify the last proposed sweep. Until it is applied, another sweep would find the same keys.
	term, sequence uint64
	// limit is the batch size while there is a backlog, else 0. bytes is the size of the store at the last sweep.
	limit int
	bytes int64
	// wasFull is set if the last batch reached its limit.
	wasFull bool
	// hadTurn is set if the last entry was a sweep. Queued writes go next.
	hadTurn bool
}

// proposeExpiry deletes expired keys through the log, so that all replicas drop them at the same index; reads already
// hide them. It is called whenever a batch could be proposed, and reports whether it proposed an entry.
func (r *Replica) proposeExpiry() bool {
	s, p := &r.sweeper, &r.proposals
	if r.ticks < s.next || s.term == r.raftTerm && p.applied < s.sequence {
		return false
	}
	if s.hadTurn && r.queue.hasWrites() {
		s.hadTurn = false
		return false
	}
	e := sweepResult{now: r.nextBatchTime(), args: [][]byte{[]byte(expireCommand)}, format: 1}
	st := r.store.Load()
	st.Lock()
	e.limit = s.batchSize(st.Bytes())
	e.find(st)
	st.Unlock()
	s.schedule(r.ticks, &e, r.limits.pressure.NearlyFull)
	if e.count == 0 {
		return false
	}
	payload := command.AppendBatchHeader(nil, r.id, p.sequence+1, e.now)
	command.SetFormat(payload, e.format)
	if err := r.replicate(command.AppendCommand(payload, e.args)); err != nil {
		s.next = r.ticks + 1 // the next sweep finds the keys again
		return false
	}
	p.sequence++
	s.term, s.sequence, s.hadTurn = r.raftTerm, p.sequence, true
	return true
}

// batchSize doubles the batch for as long as the store grows in spite of full batches. So expiry keeps up with any
// write rate, and a backlog on an otherwise quiet partition goes in small steps.
func (s *sweeper) batchSize(storeBytes int64) int {
	limit := max(s.limit, expiryBatch)
	if s.limit > 0 && storeBytes > s.bytes {
		limit = min(2*limit, maxExpiryBatch)
	}
	s.bytes = storeBytes
	return limit
}

// schedule sets the time of the next sweep from the result of this one.
func (s *sweeper) schedule(ticks uint64, e *sweepResult, nearlyFull bool) {
	wasFull := s.wasFull
	s.limit, s.wasFull = 0, e.isFull()
	switch {
	case e.isFull(), wasFull: // a short batch after a full one may only be the end of a round
		s.limit, s.interval = e.limit, 0
	case e.count >= expiryBatch:
		s.limit, s.interval = e.limit, 1
	case nearlyFull:
		s.interval = 1
	case e.count == 0 || e.count > fewExpired || e.unfinished:
		s.interval = minExpiryTicks
	default:
		s.interval = min(2*max(s.interval, minExpiryTicks), maxExpiryTicks)
	}
	s.next = ticks + s.interval
}

// sweepResult holds the expired keys found by one sweep.
type sweepResult struct {
	now        int64
	limit      int      // maximum count
	args       [][]byte // expireCommand and its keys
	format     int      // batch format that the command needs
	count      int      // keys and hash fields
	bytes      int      // size of args
	unfinished bool     // the sweep stopped before the end of the index
}

func (e *sweepResult) isFull() bool { return e.count >= e.limit || e.bytes >= maxExpiryBytes }

// find collects expired keys. The caller must hold the store's write lock.
func (e *sweepResult) find(st *store.Store) {
	add := func(key []byte) {
		if e.isFull() || command.IsLocked(st, key, nil) {
			return // a later sweep finds it again
		}
		before, remaining := e.count, e.limit-e.count
		e.count++
		if it, _ := st.Get(key); it.Kind == store.Hash && !it.Expired(e.now) {
			h := keyspace.OpenHash(st, key, it, e.now)
			e.count += h.NumExpired()
			e.format = formats.FieldExpiry
		}
		key = bytes.Clone(key)
		for n := min(e.count-before, remaining); n > 0 && e.bytes < maxExpiryBytes; n -= expiryBatch {
			e.args, e.bytes = append(e.args, key), e.bytes+len(key)
		}
	}
	for range e.limit / sweepStepKeys {
		st.Expired(e.now, e.limit-e.count, add)
		if e.unfinished = st.IsSweeping(); !e.unfinished || e.isFull() {
			return
		}
	}
}
