package command

import (
	"bytes"
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A call whose keys span several partitions runs as a two-phase commit and is atomic and strictly serializable. The
// client's node is the coordinator. The partitions are the participants; the last is the primary and the others are
// secondaries. Each step is a command that goes through the log of one participant:
//
//	LOCK     at each secondary: blocks other reads and writes of the keys, and
//	         checks that the watched keys are unchanged
//	DECIDE   at the primary: executes its commands and writes a commit record that
//	         holds the secondaries' commands. This entry is the commit point
//	FINISH   at each secondary: executes its commands and unlocks the keys
//	FORGET   at the primary, some time later: deletes the commit record
//
// A call that depends on values in other partitions, such as RENAME, locks all participants, and LOCK returns the
// values it needs. COMMIT then replaces DECIDE. If only one participant has writes, its FINISH suffices.
//
// # Correctness
//
// A transaction takes effect when its DECIDE entry is applied, which is when the primary's keys change. The
// secondaries' keys are locked from before that point until FINISH, so no other call reads or writes them in between,
// and they appear to change at the same instant. Locks are part of the replicated state and survive elections, replica
// moves and restarts. Conflicting calls wait at the leader, before they are proposed, so no entry that touches a locked
// key enters the log between LOCK and FINISH.
//
// Transactions cannot deadlock, because one that holds locks waits only in higher-numbered partitions. A coordinator
// that requests several locks in parallel does not wait at all: on a conflict it releases the locks it got and then
// acquires them in partition order.
//
// # Recovery
//
// If the coordinator of a lock fails or takes too long, the leader of the locked partition sends SETTLE to the primary.
// SETTLE either finds the commit record or records the transaction as aborted. DECIDE has no effect once a record
// exists and is never sent twice, so the outcome is final. If the transaction aborted, the lock is simply released. If
// it committed, the primary's leader sends the secondaries the commands from the record. FINISH has no effect once the
// lock is gone, so it is idempotent.
//
// A record that no coordinator deletes is kept for a day, which is longer than any request stays in flight.
//
// # Commands
//
//	RINGKV.LOCK     id info program key [key ...]          the program's replies
//	RINGKV.DECIDE   id secondaries program key [key ...]   the program's replies
//	RINGKV.COMMIT   like RINGKV.DECIDE, for keys that are locked
//	RINGKV.FINISH   id "" program [key ...]                the replies, or a null array if the lock is gone
//	RINGKV.SETTLE   id                                     0 if aborted; 1 or DECIDE's reply if committed
//	RINGKV.FORGET   mode id [id ...]
//
// See Transaction for the encoding of programs and for the null array that reports a changed watched key.

// Error replies of the two-phase commit commands.
const (
	// ErrAborted means that the transaction timed out and was aborted.
	ErrAborted = "GIVENUP the transaction was given up"
	// ErrLocked means that a no-wait lock request conflicted with another transaction.
	ErrLocked = "LOCKED another transaction has a key"
	// ErrTxnsPaused means that new cross-partition transactions are paused for a backup.
	ErrTxnsPaused = "HELD a backup is being made"

	errMalformed = "ERR malformed transaction"
)

// Step is the role of a command in a cross-partition transaction.
type Step uint8

// The steps.
const (
	NoStep Step = iota
	StepLock
	StepDecide
	StepCommit
	StepFinish
	StepResolve
)

// stepSpecs holds the commands for each step, without and with DenyOOM.
var stepSpecs = map[Step][2]*Spec{
	StepLock:   {stepSpec("ringkv.lock", StepLock, 0, runLock), stepSpec("ringkv.lockmore", StepLock, DenyOOM, runLock)},
	StepDecide: {stepSpec("ringkv.decide", StepDecide, 0, runCommit), stepSpec("ringkv.decidemore", StepDecide, DenyOOM, runCommit)},
	StepCommit: {stepSpec("ringkv.commit", StepCommit, Priority, runCommit), stepSpec("ringkv.commitmore", StepCommit, Priority|DenyOOM, runCommit)},
	StepFinish: {stepSpec("ringkv.finish", StepFinish, Priority, runFinish)},
}

func stepSpec(name string, step Step, flags Flags, run func(*Context, [][]byte, *Reply)) *Spec {
	key := KeyRW
	if step == StepLock {
		key = KeyRO
	}
	return &Spec{
		Name: name, Arity: -4, Format: formats.Transactions, Step: step, Flags: flags | Write | Internal | Nestable, Scope: Key,
		KeySpecs: []KeySpec{{Flags: key, Begin: 4, Last: -1, Step: 1}}, Run: run,
		Program: func(args [][]byte) (Batch, bool) { return commandsOf(args[2:]) },
	}
}

var resolveSpec = &Spec{Name: "ringkv.settle", Arity: 2, Format: formats.Transactions, Step: StepResolve, Flags: Write | Internal | Priority, Scope: OnePartition, Run: runResolve}

var deleteRecordsSpec = &Spec{Name: "ringkv.forget", Arity: -3, Format: formats.Transactions, Flags: Write | Internal | Priority, Scope: OnePartition, Run: runDeleteRecords}

// TwoPhaseCommands lists the internal commands of cross-partition transactions.
var TwoPhaseCommands = []*Spec{
	stepSpecs[StepLock][0], stepSpecs[StepLock][1], stepSpecs[StepDecide][0], stepSpecs[StepDecide][1], stepSpecs[StepCommit][0], stepSpecs[StepCommit][1],
	stepSpecs[StepFinish][0], resolveSpec, deleteRecordsSpec, packSpec, putSpec,
}

// Lock identifies the transaction that has locked a key. It is stored in the metadata namespace store.Transactions
// under the key's name.
//
//	+----+---------+-------+-------------+
//	| id | primary | flags | coordinator |   little endian
//	+----+---------+-------+-------------+
//	   8      4        1        rest
type Lock struct {
	ID      []byte
	Primary uint32 // the partition that stores the commit record
	// NoWait makes the request fail on a conflict instead of waiting.
	NoWait bool
	// Overdraws allows the replies to the lock's program to exceed the memory budget. Earlier releases have no budget
	// and ignore the flag.
	Overdraws   bool
	Coordinator string // the node that coordinates the transaction
}

const lockHeader = 13

// The flags of a Lock.
const (
	lockNoWait = 1 << iota
	lockOverdraws
)

func (l *Lock) encodeInfo() []byte {
	flags := byte(0)
	if l.NoWait {
		flags |= lockNoWait
	}
	if l.Overdraws {
		flags |= lockOverdraws
	}
	return append(append(binary.LittleEndian.AppendUint32(nil, l.Primary), flags), l.Coordinator...)
}

// ParseLock decodes a stored lock. It returns false if the input is too short.
func ParseLock(document []byte) (l Lock, ok bool) {
	if len(document) < lockHeader {
		return l, false
	}
	return Lock{
		ID: document[:8], Primary: binary.LittleEndian.Uint32(document[8:]), Coordinator: string(document[lockHeader:]),
		NoWait: document[12]&lockNoWait != 0, Overdraws: document[12]&lockOverdraws != 0,
	}, true
}

// IsNoWait reports whether args are those of a no-wait LOCK.
func IsNoWait(args [][]byte) bool { return hasLockFlag(args, lockNoWait) }

func hasLockFlag(args [][]byte, flag byte) bool { return len(args[2]) > 4 && args[2][4]&flag != 0 }

// holdsLock reports whether transaction id holds the lock on key.
func holdsLock(st *store.Store, id, key []byte) bool {
	document := st.Metadata(store.Transactions, lockName(key))
	return document != nil && bytes.HasPrefix(document, id)
}

// IsLocked reports whether key is locked by a transaction other than exceptID, which may be nil. The caller must hold
// the store's read lock.
func IsLocked(st *store.Store, key, exceptID []byte) bool {
	document := lockOn(st, key)
	return document != nil && (exceptID == nil || !bytes.HasPrefix(document, exceptID))
}

// blockedByLock reports whether a read must wait for a transaction whose effects may already be visible elsewhere but are
// not yet applied in this partition. That cannot happen in the transaction's primary.
func (c *Call) blockedByLock(st *store.Store, partition uint32) bool {
	return !c.ReadAny && c.Spec.AnyKey(c.Args, func(key []byte) bool { return blocksRead(st, partition, key) })
}

func runLock(c *Context, args [][]byte, r *Reply) {
	c.TxnProgressed = true
	p, ok := parseProgram(args[2:])
	id, keys := args[1], args[4:]
	if !ok || len(id) != 8 || len(args[2]) < lockHeader-8 {
		r.Error(errMalformed)
		return
	}
	if c.Store.Metadata(store.CommitRecords, string(id)) != nil {
		r.Error(ErrAborted)
		return
	}
	for _, key := range keys {
		if IsLocked(c.Store, key, id) || ring.IsWholePartitionKey(key) && c.Store.MetadataCount(store.Transactions) > 0 {
			r.Error(ErrLocked) // the leader normally prevents this by holding the request back
			return
		}
	}
	if !p.unchanged(c) {
		r.NullArray()
		return
	}
	document := append(bytes.Clone(id), args[2]...)
	for _, key := range keys {
		c.Store.PutMetadata(store.Transactions, lockName(key), document)
	}
	r.overdraws = hasLockFlag(args, lockOverdraws)
	p.run(c, r)
	r.overdraws = false
}

// unlock releases the locks that transaction id holds on keys.
func unlock(c *Context, id []byte, keys [][]byte) {
	for _, key := range keys {
		if holdsLock(c.Store, id, key) {
			c.Store.PutMetadata(store.Transactions, lockName(key), nil)
			c.Unlocked = append(c.Unlocked, key)
		}
	}
}

func runCommit(c *Context, args [][]byte, r *Reply) {
	c.TxnProgressed = true
	p, ok := parseProgram(args[2:])
	id, keys := args[1], args[4:]
	switch {
	case !ok || len(id) != 8:
		r.Error(errMalformed)
		return
	case c.Store.Metadata(store.CommitRecords, string(id)) != nil:
		r.Error(ErrAborted)
		return
	case !p.unchanged(c):
		r.NullArray()
		return
	}
	from := len(r.Buf)
	p.run(c, r)
	unlock(c, id, keys)
	d := CommitRecord{Status: TxnCommitted, Time: c.Now, Reply: r.Buf[from:], Secondaries: args[2]}
	if !r.IsComplete() {
		d.Reply = nil // replicas may have omitted different parts of a long reply
	}
	c.Store.PutMetadata(store.CommitRecords, string(id), d.encode())
}

func runFinish(c *Context, args [][]byte, r *Reply) {
	c.TxnProgressed = true
	p, ok := parseProgram(args[2:])
	id, keys := args[1], args[4:]
	if !ok || len(id) != 8 {
		r.Error(errMalformed)
		return
	}
	if len(keys) == 0 || !holdsLock(c.Store, id, keys[0]) {
		r.NullArray()
		return
	}
	p.run(c, r)
	unlock(c, id, keys)
}

func runResolve(c *Context, args [][]byte, r *Reply) {
	d, found := ParseCommitRecord(c.Store.Metadata(store.CommitRecords, string(args[1])))
	switch {
	case !found:
		d = CommitRecord{Status: TxnAborted, Time: c.Now}
		c.Store.PutMetadata(store.CommitRecords, string(args[1]), d.encode())
		r.Int(0)
	case d.Status == TxnAborted:
		r.Int(0)
	case len(d.Reply) == 0:
		r.Int(1)
	default:
		r.Buf = append(r.Buf, d.Reply...)
	}
}

func runDeleteRecords(c *Context, args [][]byte, r *Reply) {
	for _, id := range args[2:] {
		d, found := ParseCommitRecord(c.Store.Metadata(store.CommitRecords, string(id)))
		switch {
		case !found:
		case string(args[1]) == string(KeepStatus):
			d = CommitRecord{Status: TxnFinished, Time: d.Time}
			c.Store.PutMetadata(store.CommitRecords, string(id), d.encode())
		default:
			c.Store.PutMetadata(store.CommitRecords, string(id), nil)
		}
	}
	r.OK()
}

// The modes of RINGKV.FORGET. DropRecord deletes a commit record. KeepStatus keeps only the fact that the transaction
// committed, for a coordinator that may still ask.
var (
	DropRecord = []byte("drop")
	KeepStatus = []byte("keep")
)
