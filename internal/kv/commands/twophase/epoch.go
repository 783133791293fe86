package twophase

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// ErrLargeValues is the refusal of a call that must run alone, because its replies would take too much memory.
const ErrLargeValues = "LARGE the call reads too much to share a transaction"

// The most that the values which one call reads, and those which all calls of an epoch read, may add up to.
const maxCallReads, maxEpochReads = 256 << 10, 4 << 20

// Epoch builds the steps of a transaction that consists of many calls. It performs no I/O.
//
// Each participant locks the keys that it can. The calls that have all their keys commit, and each partition executes them in the order of
// Add. So they cannot conflict with each other, and a call that is refused fails no other.
type Epoch struct {
	// Locks has the locks that have been requested.
	Locks LockSet

	submissions []*submission
	parts       []*epochPart // in ascending partition order
	now         int64        // the latest time that a participant has reported
}

// submission holds the calls that one node has sent together.
type submission struct {
	id    []byte
	calls []SharedCall
	Receipt
	counts []int // of the commands in each of the receipt's parts
}

// epochPart is what an epoch does in one partition.
type epochPart struct {
	partition      uint32
	keyCount, size int // of its shares
	keys           [][]byte
	grows, reads   bool
	lock           Result
	votes          []byte // of the keys that have not been counted yet
	hasCalls       bool   // that commit
	program        []byte
	count          int // of the commands
	needsReplies   bool
	replies        [][]byte
}

// NewEpoch returns an epoch without calls. Unless lock has NoWait, each participant waits until it can lock all its keys.
func NewEpoch(lock command.Lock) *Epoch {
	return &Epoch{Locks: LockSet{lock: lock, finish: epochFinishSpec}}
}

// Add adds the calls of a submission, except those for which refusal returns an error reply.
func (e *Epoch) Add(id []byte, calls []SharedCall, refusal func(*SharedCall) []byte) {
	s := &submission{id: id, calls: calls, Receipt: Receipt{epoch: e.Locks.ID(), refusals: make([][]byte, len(calls))}}
	e.submissions = append(e.submissions, s)
	for i := range calls {
		if s.refusals[i] = refusal(&calls[i]); s.refusals[i] != nil {
			continue
		}
		for _, share := range calls[i].Shares {
			p := e.part(share.Partition)
			p.keyCount, p.size = p.keyCount+len(share.Keys), p.size+len(share.Commands)
			p.grows, p.reads = p.grows || calls[i].Grows, p.reads || share.Reads > 0
		}
	}
}

func (e *Epoch) part(partition uint32) *epochPart {
	i, found := slices.BinarySearchFunc(e.parts, partition, func(p *epochPart, n uint32) int { return cmp.Compare(p.partition, n) })
	if !found {
		e.parts = slices.Insert(e.parts, i, &epochPart{partition: partition})
	}
	return e.parts[i]
}

// Lock returns the requests that lock the keys, in partition order. Pass their results to SetVotes. They must not be sent twice.
func (e *Epoch) Lock() (requests []Request) {
	for _, p := range e.parts {
		p.keys = make([][]byte, 0, p.keyCount)
	}
	for _, s := range e.submissions {
		for share := range s.shares() {
			p := e.part(share.Partition)
			p.keys = append(p.keys, share.Keys...)
		}
	}
	for _, p := range e.parts {
		lock := e.Locks.lock
		lock.ReportsSizes = p.reads
		requests = append(requests, request(p.partition, epochLockSpecs[asNumber(p.grows)], p.keys, lock.ID, lock.Info(), emptyProgram))
	}
	return requests
}

// shares iterates over the shares of the calls that have not been refused.
func (s *submission) shares() iter.Seq[*Share] {
	return func(yield func(*Share) bool) {
		for i, c := range s.calls {
			for n := 0; n < len(c.Shares) && s.refusals[i] == nil; n++ {
				if !yield(&c.Shares[n]) {
					return
				}
			}
		}
	}
}

var emptyProgram = command.EncodeProgram(nil, nil)

// SetVotes records the result of a request from Lock. If it returns false, the epoch must not commit: point-in-time recovery needs a commit
// to name exactly the participants whose logs have its locks.
func (e *Epoch) SetVotes(partition uint32, r Result) (isKnown bool) {
	p := e.part(partition)
	if p.lock = r; r.Status != OK && r.Status != Unknown {
		return true
	}
	e.Locks.setKeys(partition, p.keys)
	text, _ := command.Text(r.Reply)
	d := decoder{rest: text}
	e.now, p.votes = max(e.now, int64(d.number())), d.rest
	return !d.failed && len(p.votes) == len(p.keys)
}

// Decide chooses the calls that commit, and reports whether there are any. It is called once all participants have voted. It leaves out the
// nth submission if isWithdrawn returns true.
func (e *Epoch) Decide(isWithdrawn func(n int) bool) (commits bool) {
	budget := int64(maxEpochReads)
	for n, s := range e.submissions {
		for i := range s.calls {
			if s.refusals[i] == nil {
				s.refusals[i] = e.countVotes(&s.calls[i], &budget)
			}
		}
		if isWithdrawn(n) {
			s.Receipt = *Skipped(len(s.calls))
		}
		commits = commits || s.HasCommitted()
	}
	return commits
}

// countVotes returns the refusal of a call, or nil if it commits. Its reads then reduce the budget.
func (e *Epoch) countVotes(c *SharedCall, budget *int64) (refusal []byte) {
	reads := int64(0)
	for _, share := range c.Shares {
		p := e.part(share.Partition)
		if p.lock.Status != OK {
			if refusal = p.lock.Reply; !c.Grows && (p.lock.Status == NoMemory || p.lock.Status == NoDisk) {
				refusal = locked // it is only in the wrong company
			}
			continue
		}
		for i, v := range p.votes[:len(share.Keys)] {
			if v == 0 && refusal == nil {
				refusal = locked
			} else if v != 0 && i < share.Reads {
				reads += vote(v).maxSize()
			}
		}
		p.votes = p.votes[len(share.Keys):]
	}
	switch {
	case refusal != nil:
		return refusal
	case reads > min(maxCallReads, *budget):
		return Refusal(ErrLargeValues).Reply
	}
	*budget -= reads
	return nil
}

var locked = Refusal(command.ErrLocked).Reply

// Commit returns the request that commits the epoch at its primary, and those that finish it at the other participants. Pass their results
// to SetReplies. All participants execute their commands at one time; see plan_time.go.
func (e *Epoch) Commit() (commit Request, finishes []Request) {
	primary := e.part(e.Locks.lock.Primary) // it need not have any keys
	primary.count++                         // RINGKV.RECEIPTS
	receipts := [][]byte{[]byte(receiptsSpec.Name)}
	for _, s := range e.submissions {
		if e.place(s); s.HasCommitted() {
			receipts = append(receipts, s.id, s.stored())
		}
	}
	e.writePrograms(primary, AppendCommand(nil, receipts))
	for _, p := range e.parts {
		if p != primary && p.lock.Status == OK {
			finishes = append(finishes, e.step(epochFinishSpec, p, bytes.TrimPrefix(e.storedReply(p), e.Locks.ID())))
		}
	}
	return e.step(epochCommitSpec, primary, encodeRequests(finishes)), finishes
}

// storedReply returns the replyID of a participant other than the primary, or nil if no call needs its replies.
func (e *Epoch) storedReply(p *epochPart) []byte {
	if !p.needsReplies {
		return nil
	}
	return replyID(e.Locks.ID(), p.partition)
}

// place counts the commands of a submission's committed calls, and notes their places in its receipt.
func (e *Epoch) place(s *submission) {
	for share := range s.shares() {
		p, at := e.part(share.Partition), s.indexOf(share.Partition)
		if !p.hasCalls {
			p.hasCalls, p.count = true, p.count+1 // RINGKV.CLOCK
		}
		if at < 0 {
			at, s.parts, s.counts = len(s.parts), append(s.parts, receiptPart{partition: p.partition, first: p.count}), append(s.counts, 0)
		}
		p.count, s.counts[at], p.needsReplies = p.count+share.Count, s.counts[at]+share.Count, p.needsReplies || share.NeedsReplies
	}
}

// writePrograms encodes the commands that place has counted.
func (e *Epoch) writePrograms(primary *epochPart, receipts []byte) {
	clock := AppendCommand(nil, [][]byte{[]byte(clockSpec.Name), appendNumbers(nil, uint64(e.now))})
	for _, p := range e.parts {
		var first []byte
		if p == primary {
			first = receipts
		}
		if p.hasCalls {
			first = append(first, clock...)
		}
		p.program = append(append(make([]byte, 0, len(emptyProgram)+len(first)+p.size), emptyProgram...), first...)
	}
	for _, s := range e.submissions {
		for share := range s.shares() {
			p := e.part(share.Partition)
			p.program = append(p.program, share.Commands...)
		}
	}
}

// stored returns the receipt for the commit record, whose size is limited.
func (s *submission) stored() []byte {
	r := s.Receipt
	r.refusals = slices.Clone(r.refusals)
	for i := range r.refusals {
		if r.refusals[i] != nil {
			r.refusals[i] = skipped
		}
	}
	return r.Encode()
}

func (e *Epoch) step(spec *command.Spec, p *epochPart, info []byte) Request {
	return request(p.partition, spec, e.Locks.keys[p.partition], e.Locks.ID(), info, p.program)
}

// SetReplies records the result of a request from Commit. For a finish, it returns the record that is no longer needed, if any.
func (e *Epoch) SetReplies(partition uint32, r Result) (obsolete []byte) {
	p := e.part(partition)
	if p.needsReplies {
		if replies, _ := command.Elements(r.Reply); len(replies) == p.count {
			p.replies = replies
			return e.storedReply(p)
		}
	}
	return nil
}

// Abort gives the calls that were to commit the result that has ended the epoch, which has had no effect.
func (e *Epoch) Abort(r Result) {
	refusal := r.Reply
	if !r.IsFinal() {
		refusal = skipped
	}
	for _, s := range e.submissions {
		for i := range s.refusals {
			if s.refusals[i] == nil {
				s.refusals[i] = refusal
			}
		}
	}
}

// Receipt returns the receipt for the nth submission.
func (e *Epoch) Receipt(n int) *Receipt {
	s := e.submissions[n]
	for i := range s.parts {
		if own, p := &s.parts[i], e.part(s.parts[i].partition); p.replies != nil {
			own.replies = p.replies[own.first : own.first+s.counts[i]]
		}
	}
	return &s.Receipt
}
