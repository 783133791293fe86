package command

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file has the part of two-phase commit that every command and every leader must know: the locks, and the roles of the
// steps. Package twophase has the protocol.

// Error replies of the two-phase commit commands.
const (
	// ErrAborted means that the transaction timed out and was aborted.
	ErrAborted = "GIVENUP the transaction was given up"
	// ErrLocked means that a no-wait lock request conflicted with another transaction.
	ErrLocked = "LOCKED another transaction has a key"
	// ErrLockTimeout is the reply to a call whose keys stayed locked until its deadline.
	ErrLockTimeout = ClusterDown + " timed out waiting for other transactions on the same keys: the command was not executed"
	// ErrTxnsPaused means that new cross-partition transactions are paused for a backup.
	ErrTxnsPaused = "HELD a backup is being made"
	// ErrMalformedTxn means that a step or a program cannot be decoded.
	ErrMalformedTxn = "ERR malformed transaction"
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
	StepFetch // a read that ignores locks, except as CrossPartitionHooks.WaitsFor says
)

// firstStepKey is the index of the first key of a LOCK, DECIDE, COMMIT or FINISH, which all have these arguments:
//
//	id info program key [key ...]
const firstStepKey = 4

// StepID returns the ID of the transaction of such a step.
func (c *Call) StepID() []byte { return c.Args[1] }

// StepKeys returns the keys of such a step.
func (c *Call) StepKeys() [][]byte { return c.Args[firstStepKey:] }

// StepHasCommands reports whether the call is such a step, and has keys and a program that is not empty.
func (c *Call) StepHasCommands() bool { return len(c.Args) > firstStepKey && len(c.Args[3]) > 1 }

// Lock identifies the transaction that has locked a key. It is stored in the metadata namespace store.Transactions
// under the key's name.
//
//	+----+---------+-------+-----+-----------+------+-------------+
//	| id | primary | flags | age | databases | gate | coordinator |   little endian; age, databases and gate only if a flag says so
//	+----+---------+-------+-----+-----------+------+-------------+
//	   8      4        1      8        2        4        rest
//
// For a regrouping, databases is 0, and is followed by the two layouts, each with a zero byte after it.
type Lock struct {
	ID      []byte
	Primary uint32 // the partition that stores the commit record
	// NoWait makes the request fail on a conflict instead of waiting.
	NoWait bool
	// AvoidsWaiters makes the request fail if a client is blocked on one of the keys.
	AvoidsWaiters bool
	// ReportsSizes makes the lock of an epoch report the sizes of the values.
	ReportsSizes bool
	// Overdraws allows the replies to the lock's program to exceed the memory budget. Releases before 0.3.0 have no budget
	// and ignore the flag.
	Overdraws   bool
	Coordinator string // the ID of the node that coordinates the transaction, or a digest of it
	// Age orders transactions that take locks in any order. It is the time of the first attempt in Unix microseconds, and unique
	// for the coordinator. It is 0 for a transaction that follows a twophase.Plan.
	Age uint64
	// WaitDie makes the request fail on a conflict unless MayWaitFor allows it to wait. It is set if the transaction may hold other
	// locks.
	WaitDie bool
	// Databases, unless it is 0, restricts the lock on a whole partition to the databases whose bits are set.
	Databases uint16
	// Regrouping, unless it is zero, restricts a lock on database 0 further, to the keys that it moves.
	Regrouping ring.Regrouping
	// Gate, unless it is 0, is the digest of a key that the transaction had locked before it requested this lock. Another transaction
	// that holds that key thus knows that this one has ended.
	Gate uint32
}

const lockHeader = 13

// The flags of a Lock.
const (
	lockNoWait = 1 << iota
	lockOverdraws
	lockHasAge
	lockWaitDie
	lockHasDatabases
	lockHasGate
	lockAvoidsWaiters
	lockReportsSizes
)

// Info encodes the lock without its ID, as the second argument of a lock request.
func (l *Lock) Info() []byte {
	flags := byte(0)
	if l.NoWait {
		flags |= lockNoWait
	}
	if l.AvoidsWaiters {
		flags |= lockAvoidsWaiters
	}
	if l.ReportsSizes {
		flags |= lockReportsSizes
	}
	if l.Overdraws {
		flags |= lockOverdraws
	}
	if l.WaitDie {
		flags |= lockWaitDie
	}
	if l.Databases != 0 {
		flags |= lockHasDatabases
	}
	if l.Gate != 0 {
		flags |= lockHasGate
	}
	info := binary.LittleEndian.AppendUint32(nil, l.Primary)
	if l.Age == 0 {
		info = append(info, flags)
	} else {
		info = binary.LittleEndian.AppendUint64(append(info, flags|lockHasAge), l.Age)
	}
	if r := l.Regrouping; !r.IsZero() {
		info = append(info, "\x00\x00"+r.From+"\x00"+r.To+"\x00"...)
	} else if l.Databases != 0 {
		info = binary.LittleEndian.AppendUint16(info, l.Databases)
	}
	if l.Gate != 0 {
		info = binary.LittleEndian.AppendUint32(info, l.Gate)
	}
	return append(info, l.Coordinator...)
}

// ParseLock decodes a stored lock. It returns false if the input is too short.
func ParseLock(encoded []byte) (l Lock, ok bool) {
	if len(encoded) < lockHeader {
		return l, false
	}
	flags, rest := encoded[12], encoded[lockHeader:]
	l = Lock{
		ID: encoded[:8], Primary: binary.LittleEndian.Uint32(encoded[8:]),
		NoWait: flags&lockNoWait != 0, Overdraws: flags&lockOverdraws != 0, WaitDie: flags&lockWaitDie != 0,
		AvoidsWaiters: flags&lockAvoidsWaiters != 0, ReportsSizes: flags&lockReportsSizes != 0,
	}
	if flags&lockHasAge != 0 && len(rest) >= 8 {
		l.Age, rest = binary.LittleEndian.Uint64(rest), rest[8:]
	}
	if flags&lockHasDatabases != 0 && len(rest) >= 2 {
		if l.Databases, rest = binary.LittleEndian.Uint16(rest), rest[2:]; l.Databases == 0 {
			var from, to []byte
			from, rest, _ = bytes.Cut(rest, []byte{0})
			to, rest, _ = bytes.Cut(rest, []byte{0})
			l.Databases, l.Regrouping = 1, ring.Regrouping{From: ring.Layout(from), To: ring.Layout(to)}
		}
	}
	if flags&lockHasGate != 0 && len(rest) >= 4 {
		l.Gate, rest = binary.LittleEndian.Uint32(rest), rest[4:]
	}
	l.Coordinator = string(rest)
	return l, true
}

// covers reports whether a lock on a whole partition applies to a key.
func (l *Lock) covers(key []byte) bool {
	if !l.Regrouping.IsZero() {
		return l.Regrouping.Moves(key)
	}
	return l.Databases == 0 || l.Databases>>ring.Database(key)&1 != 0
}

// RequestedLock decodes the lock in the arguments of a LOCK. It returns false if they are malformed.
func RequestedLock(args [][]byte) (Lock, bool) {
	l, ok := ParseLock(slices.Concat(args[1], args[2]))
	return l, ok && len(args[1]) == 8
}

// MayWaitFor reports whether a transaction that holds locks may wait for another one without risking a deadlock. It may wait for a
// younger one, for the locks of its own earlier attempt, and for one that never waits.
func (l *Lock) MayWaitFor(holder *Lock) bool {
	if holder.Age == 0 {
		return holder.NoWait
	}
	return l.Age < holder.Age || l.Age == holder.Age && l.Coordinator <= holder.Coordinator
}

// FailsOnConflict reports whether a step fails with ErrLocked instead of waiting for any lock.
func (c *Call) FailsOnConflict() bool {
	return c.Spec.NoWait || c.Spec.Step == StepLock && hasLockFlag(c.Args, lockNoWait)
}

func hasLockFlag(args [][]byte, flag byte) bool { return len(args[2]) > 4 && args[2][4]&flag != 0 }

// HoldsLock reports whether transaction id holds the lock on key.
func HoldsLock(st *store.Store, id, key []byte) bool {
	encoded := lockNamedAfter(st, key)
	return encoded != nil && bytes.HasPrefix(encoded, id)
}

// IsLocked reports whether key is locked by a transaction other than exceptID, which may be nil. The caller must hold
// the store's read lock.
func IsLocked(st *store.Store, key, exceptID []byte) bool {
	encoded := lockOn(st, key)
	return encoded != nil && (exceptID == nil || !bytes.HasPrefix(encoded, exceptID))
}

// LockOn returns the lock on key or on its whole partition. It returns false if there is neither.
func LockOn(st *store.Store, key []byte) (Lock, bool) { return ParseLock(lockOn(st, key)) }

// respectsLocks reports whether a read waits for locked keys.
func (c *Call) respectsLocks() bool { return !c.ReadAny && c.Spec.Step != StepFetch }

// blockedByLock reports whether a read must wait for a transaction whose effects may already be visible elsewhere but are
// not yet applied in this partition. That cannot happen in the transaction's primary.
func (c *Call) blockedByLock(st *store.Store, partition uint32) bool {
	if c.Spec.WaitsFor != nil {
		return c.Spec.AnyKey(c.Args, func(key []byte) bool {
			holder, locked := LockOn(st, key)
			return locked && c.Spec.WaitsFor(c.Args, holder)
		})
	}
	return c.respectsLocks() && c.Spec.AnyKey(c.Args, func(key []byte) bool { return blocksRead(st, partition, key) })
}
