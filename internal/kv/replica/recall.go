package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// A node that has forwarded a write to a leader that died does not know what became of it. It sends it again,
// to the next leader, which answers what the write was answered or executes it. So that nothing happens twice:
//
//   - The log names the write (command.AppendNames), and all replicas remember for some seconds what those
//     with a name were answered.
//   - A leader executes it only in the term that it was sent for, and a node sends it again only to a leader of
//     a later term. So when that one has applied an entry of its own, no earlier try can come any more.
//   - Who does not remember far enough back says so. Then nobody knows.
//
// What is remembered is no part of the state: it ends with the process, and when a snapshot arrives.

// Sent says how a write goes from node to node.
type Sent struct {
	// ID names the write in the cluster; it stays when the write is sent again.
	ID uint64
	// Term is that of the leader to which it was sent last.
	Term uint64
	// Lost is the last term whose leader may have executed it and has not said so; 0: there was none.
	Lost uint64
	// Age is how long ago it was first sent at most, in nanoseconds, counted when its node knew of the leader.
	Age int64
	// LostAt is when its node noticed that the leader of Lost was gone, on its monotonic clock.
	LostAt int64

	since, sinceWall int64 // when it was first sent, in nanoseconds on the clocks of its node
}

// Address notes that a write goes to the leader of a term, by a request with an ID.
func (r *Request) Address(term, id uint64, clock Clock) {
	now, wall := readBoth(clock)
	if r.Sent == nil {
		r.Sent = new(Sent)
	}
	s := r.Sent
	if s.Lost == 0 {
		*s = Sent{ID: id, since: now, sinceWall: wall}
	}
	s.Term, s.Age = term, ageOf(now-s.since, wall-s.sinceWall)
}

// ageOf returns for how long something has been there at most, by what two clocks have moved since then. The monotonic
// one may stand still while the machine sleeps, and the wall clock can be put back meanwhile. So if they have moved
// apart, it may have been there for ever.
func ageOf(monotonic, wall int64) int64 {
	if time.Duration(wall-monotonic).Abs() > unnoticed+time.Duration(monotonic/driftDivisor) {
		return -never
	}
	return max(monotonic, wall)
}

// Lose notes that the leader to which a write was sent does not say what became of it.
func (s *Sent) Lose(now int64) { s.Lost, s.LostAt = s.Term, now }

// MayHaveHappened tells whether a call may have been executed that has to be sent again.
func (r *Request) MayHaveHappened() bool {
	return r.Wait != nil && r.Wait.Lost || r.Sent != nil && r.Sent.Lost != 0
}

// errOtherTerm means that a write was sent for another term than this one.
var errOtherTerm = errors.New("the write was sent to the leader of another term")

// namesOf returns the names of those calls that other nodes may have to send again.
func (r *Replica) namesOf(calls []*Request) ([]byte, error) {
	names := r.proposals.names[:0]
	for i, c := range calls {
		if c.Sent == nil {
			continue
		}
		if c.Sent.Term != r.raftTerm {
			return nil, errOtherTerm
		}
		names = command.AppendName(names, i, c.Sent.ID, c.Call.Out.Proto)
	}
	r.proposals.names = names
	return names, nil
}

// recall answers those writes of a batch that an earlier leader has executed, or may have, and returns the
// others in its memory. All entries of earlier terms are applied.
func (r *Replica) recall(batch []*Request) []*Request {
	return slices.DeleteFunc(batch, func(c *Request) bool {
		s := c.Sent
		if s == nil || s.Lost == 0 || s.Term != r.raftTerm {
			return false
		}
		was, found := r.recollection.find(s.ID)
		switch {
		case found && len(was.reply) > 0:
			c.Call.Out.Buf = append(c.Call.Out.Buf[:0], was.reply...)
			if c.Call.Witness != nil {
				c.Call.Witness.Executed(r.partition, command.Revisions{Before: was.before, Seen: was.before, After: was.after})
			}
		case found || r.recollection.since() > r.leadsSince-s.Age:
			c.Call.Out.Reset()
			c.Call.Out.Error(fmt.Sprintf(command.UnknownResult+" the leader of partition %d failed, and the new leader has no record of "+
				"the result: the command may or may not have been executed", r.partition))
		default:
			return false
		}
		r.host.Finish(c, Done)
		return true
	})
}

const (
	// recallFor is for how long answers are remembered at least, if there is room.
	recallFor = 5 * time.Second
	// recallBytes is the room for them, of all partitions of a node, twice.
	recallBytes = 16 << 20
	// A partition has no less and no more than this of it.
	minRecallBytes, maxRecallBytes = 64 << 10, 4 << 20
)

// recollection is what a replica remembers of the newest named writes: all that were applied since a time.
type recollection struct {
	room       int // of each
	young, old recalledWrites
}

// recalledWrites are answers one behind the other:
//
//	+----+--------+-------+--------+-------+
//	| id | before | after | length | reply |   the others are uvarints; length 0: it was too long
//	+----+--------+-------+--------+-------+
//	  u64
type recalledWrites struct {
	began   int64 // monotonic
	buf     []byte
	index   map[uint64]int // by ID, of the first indexed bytes: it is made when somebody asks
	indexed int
}

// recalled is what became of a write: the revisions before and after it, and its reply.
type recalled struct {
	id, before, after uint64
	reply             []byte
}

// begin forgets everything. What is applied from now on will be remembered.
func (m *recollection) begin(partitions uint32, now int64) {
	*m = recollection{room: min(max(recallBytes/int(max(partitions, 1)), minRecallBytes), maxRecallBytes)}
	m.young.began, m.old.began = now, now
}

// since returns the monotonic time from which on nothing is missing.
func (m *recollection) since() int64 { return m.old.began }

// add remembers a write.
func (m *recollection) add(w *recalled, clock Clock) {
	if len(m.young.buf) >= m.room {
		m.turn(clock.Monotonic())
	}
	reply := w.reply
	if len(reply) > m.room/4 {
		reply = nil
	}
	b := binary.LittleEndian.AppendUint64(m.young.buf, w.id)
	b = binary.AppendUvarint(binary.AppendUvarint(b, w.before), w.after)
	m.young.buf = append(binary.AppendUvarint(b, uint64(len(reply))), reply...)
}

// forget drops what is old, and the room that was not needed for long.
func (m *recollection) forget(now int64) {
	if now-m.young.began >= recallFor.Nanoseconds() && (len(m.young.buf) > 0 || m.old.buf != nil) {
		m.turn(now)
	}
}

// turn makes the young ones the old ones, which are forgotten.
func (m *recollection) turn(now int64) {
	room := m.old.buf[:0]
	if len(m.old.buf) < cap(m.old.buf)/4 {
		room = nil
	}
	m.old, m.young = m.young, recalledWrites{began: now, buf: room}
}

// find returns what became of a write. The reply is valid until the next call.
func (m *recollection) find(id uint64) (recalled, bool) {
	if w, ok := m.young.find(id); ok {
		return w, true
	}
	return m.old.find(id)
}

func (l *recalledWrites) find(id uint64) (recalled, bool) {
	if l.index == nil {
		l.index = map[uint64]int{}
	}
	for l.indexed < len(l.buf) {
		w, size := readRecalled(l.buf[l.indexed:])
		l.index[w.id] = l.indexed
		l.indexed += size
	}
	at, ok := l.index[id]
	if !ok {
		return recalled{}, false
	}
	w, _ := readRecalled(l.buf[at:])
	return w, true
}

func readRecalled(b []byte) (w recalled, size int) {
	w.id, size = binary.LittleEndian.Uint64(b), 8
	var length uint64
	for _, n := range []*uint64{&w.before, &w.after, &length} {
		var width int
		*n, width = binary.Uvarint(b[size:])
		size += width
	}
	w.reply = b[size : size+int(length)]
	return w, size + int(length)
}
