// Package expiry deletes expired keys and hash fields. The leader finds them and proposes their deletion, so that all
// replicas drop them at the same index. Until then, reads hide them. It likewise lets them forget old idempotency keys.
package expiry

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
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
	// A sweep calls Store.Expired, which visits up to about 10,000 keys, once per sweepStepKeys of its batch size.
	// The batch therefore fills, and sweeps run back to back, while more than 2.5 % of the keys have expired.
	sweepStepKeys = 250
	// expireCommand deletes the named keys if they have expired, and otherwise their expired hash fields.
	expireCommand = "ringkv.expire"
	// trimCommand calls Store.TrimRequests. Writes with an idempotency key do that too, so it is needed only once they have stopped,
	// or if the node has too little memory for store.MaxShortReplies.
	trimCommand = "ringkv.trimrequests"
	// trimDelay is how long a trim must be overdue, in milliseconds.
	trimDelay = 1000
)

// Sweeper schedules a leader's sweeps for expired keys. It is a replica.Hook.
type Sweeper struct {
	replica.BaseHook
	leader *replica.Leader

	next, interval uint64 // ticks: the next sweep, and the interval before it
	// last is the last proposed sweep. Until it is applied, another sweep would find the same keys.
	last replica.Proposal
	// limit is the batch size while there is a backlog, else 0. bytes is the size of the store at the last sweep.
	limit int
	bytes int64
	// wasFull is set if the last batch reached its limit.
	wasFull bool
	// hadTurn is set if the last entry was a sweep. Queued writes go next.
	hadTurn bool
	// hasTrimmed is set if the last sweep proposed trimCommand. Expired keys go next.
	hasTrimmed bool
}

// New returns the sweeper of a replica.
func New(l *replica.Leader) *Sweeper { return &Sweeper{leader: l} }

// Prepare implements replica.Hook. It proposes a sweep if one is due.
func (s *Sweeper) Prepare() {
	l := s.leader
	if l.Ticks() < s.next || l.InFlight(s.last) {
		return
	}
	if s.hadTurn && l.HasQueuedWrites() {
		s.hadTurn = false
		return
	}
	e := sweepResult{now: l.NextBatchTime(), args: [][]byte{[]byte(expireCommand)}, format: formats.Minimum}
	var canTrim bool
	replyBytes := cmp.Or(l.Pressure().ReplyBytes, store.MaxShortReplies)
	l.State().Update(func(st *store.Store) {
		e.limit = s.batchSize(st.Bytes())
		e.find(st)
		canTrim = st.CanTrimRequests(e.now-trimDelay, replyBytes)
	})
	s.schedule(l.Ticks(), &e, l.Pressure().NearlyFull)
	s.hasTrimmed = canTrim && (e.count == 0 || !s.hasTrimmed)
	if s.hasTrimmed { // the next sweep finds the keys again
		e.format, e.args = formats.RequestsByTime, [][]byte{[]byte(trimCommand), strconv.AppendInt(nil, replyBytes/4*3, 10)}
	} else if e.count == 0 {
		return
	}
	proposal, err := l.Propose(e.now, e.format, e.args)
	if err != nil {
		s.next = l.Ticks() + 1 // the next sweep finds the keys again
		return
	}
	s.last, s.hadTurn = proposal, true
}

// batchSize doubles the batch for as long as the store grows in spite of full batches. So expiry keeps up with any
// write rate, and a backlog on an otherwise quiet partition goes in small steps.
func (s *Sweeper) batchSize(storeBytes int64) int {
	limit := max(s.limit, expiryBatch)
	if s.limit > 0 && storeBytes > s.bytes {
		limit = min(2*limit, maxExpiryBatch)
	}
	s.bytes = storeBytes
	return limit
}

// schedule sets the time of the next sweep from the result of this one.
func (s *Sweeper) schedule(ticks uint64, e *sweepResult, nearlyFull bool) {
	wasFull := s.wasFull
	s.limit, s.wasFull = 0, e.isFull()
	switch {
	case e.isFull(), wasFull: // a short batch after a full one may only mean that the sweep reached the end of the index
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

func (r *sweepResult) isFull() bool { return r.count >= r.limit || r.bytes >= maxExpiryBytes }

// find collects expired keys, and advances the store's sweep position.
func (r *sweepResult) find(st *store.Store) {
	add := func(key []byte) {
		if r.isFull() || command.IsLocked(st, key, nil) {
			return // a later sweep finds it again
		}
		before, remaining := r.count, r.limit-r.count
		r.count++
		if it, _ := st.Head(key); it.Kind == store.Hash && !it.Expired(r.now) {
			expired := 0
			if st.Peek(func(st *store.Store) { h := keyspace.OpenHash(st, key, it, r.now); expired = h.NumExpired() }) > 0 {
				expired = max(expired, 1) // a leaf is cold
			}
			r.count += expired
		}
		key = bytes.Clone(key)
		for n := min(r.count-before, remaining); n > 0 && r.bytes < maxExpiryBytes; n -= expiryBatch {
			r.args, r.bytes = append(r.args, key), r.bytes+len(key)
		}
	}
	for range r.limit / sweepStepKeys {
		st.Expired(r.now, r.limit-r.count, add)
		if r.unfinished = st.IsSweeping(); !r.unfinished || r.isFull() {
			return
		}
	}
}
