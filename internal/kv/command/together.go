package command

import (
	"bytes"
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A call whose keys lie in several partitions is executed as if they lay in one: nobody sees a part
// of it, and all that happens has one order. The node of the client leads it, by commands that each
// concern one partition and go through its log:
//
//	LOCK     in every partition but the last: nobody else reads or writes the keys from here on, and
//	         those that the client has watched are as they were
//	DECIDE   in the last partition: it executes its own commands, and notes that, and what, the
//	         others are to execute. Before this entry nothing has happened, after it all has
//	FINISH   in the others: they execute their commands and unlock the keys
//	FORGET   in the last one, some time later: the note is not needed any more
//
// Calls that depend on what keys of other partitions hold, such as RENAME, lock all partitions, and
// LOCK replies with what has to be known. Then COMMIT takes the place of DECIDE. If all that is to be
// done lies in one partition, its FINISH is all that is needed.
//
// # Why it is right
//
// The moment of a transaction is that at which the entry of DECIDE is applied. The keys of the last
// partition change there. Those of the others were locked before and are until FINISH, so nobody has
// read or written them in between: it is as if they had changed at that moment, too. The locks are
// part of the partitions' states, so they hold through elections, moves and restarts. What would
// have to wait for them waits at the leader (replica/parked.go): no entry that concerns a locked key
// ever comes into the log between LOCK and FINISH.
//
// Nobody waits in a circle: who holds locks waits only in partitions behind those. Who asks for
// several at once does not wait at all, but gives up what it got, and then asks for one after the other.
//
// # When somebody does not come back
//
// The leader of a partition with a lock whose node is gone, or takes too long, asks the last partition
// by SETTLE. That either finds the note of DECIDE, or notes that the transaction is given up. DECIDE
// does nothing when it finds that, and nobody sends it twice, so the answer holds for ever. Given up,
// the lock goes without a trace. Decided, the leader of the last partition has the others finish,
// as the note says. FINISH does nothing where the lock is gone, so it may come any number of times.
//
// Notes stay for a day when nobody is there to have them forgotten: nothing is on its way for that long.
//
//	RINGKV.LOCK     id about program key [key ...]    the replies of the program
//	RINGKV.DECIDE   id others program key [key ...]   the replies of the program
//	RINGKV.COMMIT   as RINGKV.DECIDE, where the keys are locked
//	RINGKV.FINISH   id "" program [key ...]           the replies, or a null array if it is over
//	RINGKV.SETTLE   id                                0 given up, 1 decided, or what DECIDE replied
//	RINGKV.FORGET   how id [id ...]
//
// Programs, and the null array when a watched key has changed, are those of a Transaction.

// Errors of these commands.
const (
	// ErrGivenUp: the transaction took too long, and does not happen.
	ErrGivenUp = "GIVENUP the transaction was given up"
	// ErrLocked: another transaction has locked a key, and who asked does not want to wait.
	ErrLocked = "LOCKED another transaction has a key"
	// ErrHeld: no transaction over several partitions begins now, since a backup is being made.
	ErrHeld = "HELD a backup is being made"

	errMalformed = "ERR malformed transaction"
)

// Step is what a command does for a transaction over several partitions.
type Step uint8

// The steps.
const (
	NoStep Step = iota
	StepLock
	StepDecide
	StepCommit
	StepFinish
	StepSettle
)

// steps are the commands, without and with what may need memory.
var steps = map[Step][2]*Spec{
	StepLock:   {stepSpec("ringkv.lock", StepLock, 0, lock), stepSpec("ringkv.lockmore", StepLock, DenyOOM, lock)},
	StepDecide: {stepSpec("ringkv.decide", StepDecide, 0, decide), stepSpec("ringkv.decidemore", StepDecide, DenyOOM, decide)},
	StepCommit: {stepSpec("ringkv.commit", StepCommit, Errand, decide), stepSpec("ringkv.commitmore", StepCommit, Errand|DenyOOM, decide)},
	StepFinish: {stepSpec("ringkv.finish", StepFinish, Errand, finish)},
}

func stepSpec(name string, step Step, flags Flags, run func(*Context, [][]byte, *Reply)) *Spec {
	key := KeyRW
	if step == StepLock {
		key = KeyRO
	}
	return &Spec{
		Name: name, Arity: -4, Format: formats.Transactions, Step: step, Flags: flags | Write | Internal | Inner, Scope: Key,
		KeySpecs: []KeySpec{{Flags: key, Begin: 4, Last: -1, Step: 1}}, Run: run,
		Program: func(args [][]byte) (Batch, bool) { return commandsOf(args[2:]) },
	}
}

var settleSpec = &Spec{Name: "ringkv.settle", Arity: 2, Format: formats.Transactions, Step: StepSettle, Flags: Write | Internal | Errand, Scope: OnePartition, Run: settle}

var forgetSpec = &Spec{Name: "ringkv.forget", Arity: -3, Format: formats.Transactions, Flags: Write | Internal | Errand, Scope: OnePartition, Run: forget}

// Together are the commands of transactions over several partitions.
var Together = []*Spec{
	steps[StepLock][0], steps[StepLock][1], steps[StepDecide][0], steps[StepDecide][1], steps[StepCommit][0], steps[StepCommit][1],
	steps[StepFinish][0], settleSpec, forgetSpec, packSpec, putSpec,
}

// Lock says who has locked a key. It is a document of the shelf store.Transactions, named as the key.
//
//	+----+---------+-------+------+
//	| id | decider | flags | node |   little endian
//	+----+---------+-------+------+
//	   8      4        1     rest
type Lock struct {
	ID      []byte
	Decider uint32 // the partition that decides
	// Hurried: who asks does not wait for others.
	Hurried bool
	// Overdraws: the replies to the lock's program are built even if they exceed the memory budget. Earlier releases have
	// no budget and ignore the flag.
	Overdraws bool
	Node      string // that leads the transaction
}

const lockHeader = 13

// The flags of a Lock.
const (
	lockHurried = 1 << iota
	lockOverdraws
)

func (l *Lock) about() []byte {
	flags := byte(0)
	if l.Hurried {
		flags |= lockHurried
	}
	if l.Overdraws {
		flags |= lockOverdraws
	}
	return append(append(binary.LittleEndian.AppendUint32(nil, l.Decider), flags), l.Node...)
}

// ParseLock reads such a document.
func ParseLock(document []byte) (l Lock, ok bool) {
	if len(document) < lockHeader {
		return l, false
	}
	return Lock{
		ID: document[:8], Decider: binary.LittleEndian.Uint32(document[8:]), Node: string(document[lockHeader:]),
		Hurried: document[12]&lockHurried != 0, Overdraws: document[12]&lockOverdraws != 0,
	}, true
}

// IsHurried tells whether a LOCK does not wait for others.
func IsHurried(args [][]byte) bool { return hasLockFlag(args, lockHurried) }

func hasLockFlag(args [][]byte, flag byte) bool { return len(args[2]) > 4 && args[2][4]&flag != 0 }

// holds tells whether a transaction has locked a key.
func holds(st *store.Store, id, key []byte) bool {
	document := st.Document(store.Transactions, lockName(key))
	return document != nil && bytes.HasPrefix(document, id)
}

// IsLocked tells whether a key is locked, but for one transaction. It needs the lock for reading.
func IsLocked(st *store.Store, key, but []byte) bool {
	document := lockOn(st, key)
	return document != nil && (but == nil || !bytes.HasPrefix(document, but))
}

// meetsLock tells whether a read has to wait, since others may have seen what a transaction has done while its
// part of this partition is not done yet. In the partition that decides nobody has.
func (c *Call) meetsLock(st *store.Store, partition uint32) bool {
	return !c.ReadAny && c.Spec.AnyKey(c.Args, func(key []byte) bool { return blocksRead(st, partition, key) })
}

func lock(c *Context, args [][]byte, r *Reply) {
	c.Turned = true
	p, ok := parseProgram(args[2:])
	id, keys := args[1], args[4:]
	if !ok || len(id) != 8 || len(args[2]) < lockHeader-8 {
		r.Error(errMalformed)
		return
	}
	if c.Store.Document(store.Decisions, string(id)) != nil {
		r.Error(ErrGivenUp)
		return
	}
	for _, key := range keys {
		if IsLocked(c.Store, key, id) || ring.IsEverything(key) && c.Store.Documents(store.Transactions) > 0 {
			r.Error(ErrLocked) // the leader sees to it that this does not happen
			return
		}
	}
	if !p.unchanged(c) {
		r.NullArray()
		return
	}
	document := append(bytes.Clone(id), args[2]...)
	for _, key := range keys {
		c.Store.PutDocument(store.Transactions, lockName(key), document)
	}
	r.overdraws = hasLockFlag(args, lockOverdraws)
	p.run(c, r)
	r.overdraws = false
}

// unlock takes the locks of a transaction away.
func unlock(c *Context, id []byte, keys [][]byte) {
	for _, key := range keys {
		if holds(c.Store, id, key) {
			c.Store.PutDocument(store.Transactions, lockName(key), nil)
			c.Unlocked = append(c.Unlocked, key)
		}
	}
}

func decide(c *Context, args [][]byte, r *Reply) {
	c.Turned = true
	p, ok := parseProgram(args[2:])
	id, keys := args[1], args[4:]
	switch {
	case !ok || len(id) != 8:
		r.Error(errMalformed)
		return
	case c.Store.Document(store.Decisions, string(id)) != nil:
		r.Error(ErrGivenUp)
		return
	case !p.unchanged(c):
		r.NullArray()
		return
	}
	from := len(r.Buf)
	p.run(c, r)
	unlock(c, id, keys)
	d := Decision{Kind: Decided, Time: c.Now, Reply: r.Buf[from:], Others: args[2]}
	if !r.IsComplete() {
		d.Reply = nil // it is long, and replicas may have left out different parts
	}
	c.Store.PutDocument(store.Decisions, string(id), d.encode())
}

func finish(c *Context, args [][]byte, r *Reply) {
	c.Turned = true
	p, ok := parseProgram(args[2:])
	id, keys := args[1], args[4:]
	if !ok || len(id) != 8 {
		r.Error(errMalformed)
		return
	}
	if len(keys) == 0 || !holds(c.Store, id, keys[0]) {
		r.NullArray()
		return
	}
	p.run(c, r)
	unlock(c, id, keys)
}

func settle(c *Context, args [][]byte, r *Reply) {
	d, there := ParseDecision(c.Store.Document(store.Decisions, string(args[1])))
	switch {
	case !there:
		d = Decision{Kind: GivenUp, Time: c.Now}
		c.Store.PutDocument(store.Decisions, string(args[1]), d.encode())
		r.Int(0)
	case d.Kind == GivenUp:
		r.Int(0)
	case len(d.Reply) == 0:
		r.Int(1)
	default:
		r.Buf = append(r.Buf, d.Reply...)
	}
}

func forget(c *Context, args [][]byte, r *Reply) {
	for _, id := range args[2:] {
		d, there := ParseDecision(c.Store.Document(store.Decisions, string(id)))
		switch {
		case !there:
		case string(args[1]) == string(KeepWord):
			d = Decision{Kind: Ended, Time: d.Time}
			c.Store.PutDocument(store.Decisions, string(id), d.encode())
		default:
			c.Store.PutDocument(store.Decisions, string(id), nil)
		}
	}
	r.OK()
}

// What RINGKV.FORGET does: nothing stays of a note, or only that there was a decision, for the node
// that led the transaction and may yet ask.
var (
	DropWord = []byte("drop")
	KeepWord = []byte("keep")
)
