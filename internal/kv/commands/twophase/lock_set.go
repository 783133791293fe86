package twophase

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// LockSet holds the locks that a transaction has requested, and builds the steps of one that locks keys as it discovers them. It performs
// no I/O.
//
// The first participant passed to Lock becomes the primary. Every step for a participant starts with the first key locked there,
// which identifies the participant to FINISH and to point-in-time recovery.
type LockSet struct {
	lock command.Lock
	keys map[uint32][][]byte // by partition; includes the keys of failed requests
	has  map[string]struct{}
	// earlier has the keys that a partition had before its last request. It is nil until a partition gets a second one.
	earlier map[uint32][][]byte
	finish  *command.Spec // if not nil, it replaces RINGKV.FINISH
}

// NewLockSet returns the empty lock set of a transaction; see command.Lock for the arguments.
func NewLockSet(id []byte, age uint64, coordinator string) *LockSet {
	return &LockSet{lock: command.Lock{ID: id, Age: age, Coordinator: coordinator}, has: map[string]struct{}{}}
}

func (s *LockSet) setKeys(partition uint32, keys [][]byte) {
	if s.keys == nil {
		s.keys = map[uint32][][]byte{}
	}
	s.keys[partition] = keys
}

// Disown makes Release leave the locks alone, because the transaction may have committed. Only FINISH or recovery may then end them.
func (s *LockSet) Disown() { s.keys = nil }

// RestrictTo makes locks on whole partitions cover only the given databases, which may be all. Only such locks can be requested again,
// as Stage does.
func (s *LockSet) RestrictTo(databases command.DatabaseSet) { s.lock.Databases = uint16(databases) }

// RestrictToMoved makes a lock on database 0 cover only the keys that a regrouping moves, unless that is zero.
func (s *LockSet) RestrictToMoved(r ring.Regrouping) { s.lock.Regrouping = r }

// IsEmpty reports whether no lock has been requested.
func (s *LockSet) IsEmpty() bool { return len(s.keys) == 0 }

// Has reports whether a lock on key has been requested.
func (s *LockSet) Has(key []byte) bool {
	_, has := s.has[string(key)]
	return has
}

// ID returns the transaction's ID.
func (s *LockSet) ID() []byte { return s.lock.ID }

// Lock returns the request that locks more keys of a partition and then runs check. Pass its reply to CheckReply. If it fails, the
// transaction must not commit, and it must not be sent again. alone promises that the transaction holds no locks and sends no other
// request until this one is answered, so that it may wait for any transaction.
func (s *LockSet) Lock(partition uint32, keys [][]byte, check *Check, alone bool) Request {
	if s.IsEmpty() {
		s.lock.Primary = partition
	}
	held := s.keys[partition]
	if len(held) > 0 {
		if s.earlier == nil {
			s.earlier = map[uint32][][]byte{}
		}
		s.earlier[partition] = held
	}
	for _, key := range keys {
		s.has[string(key)] = struct{}{}
	}
	s.setKeys(partition, append(held, keys...))
	s.lock.WaitDie = !alone
	program := command.EncodeProgram(nil, AppendCommand(nil, check.Request(partition).Args))
	return request(partition, stepSpecs[command.StepLock][0], slices.Concat(held[:min(1, len(held))], keys),
		s.lock.ID, s.lock.Info(), program)
}

// SetGate declares that the lock on key has been granted. Transactions that take turns on the same keys must name the same key.
func (s *LockSet) SetGate(key []byte) { s.lock.Gate = max(crc32.ChecksumIEEE(key), 1) }

// AfterPredecessors makes a fetch wait for the transactions that held the gate earlier. They release the gate when they commit, and
// their other keys a moment later. They wait for nothing, so this cannot deadlock. Other requests are returned unchanged.
func (s *LockSet) AfterPredecessors(r Request) Request {
	if r.Spec == fetchSpec && s.lock.Gate != 0 {
		r.Args[2] = append(binary.LittleEndian.AppendUint32(nil, s.lock.Gate), s.lock.ID...)
	}
	return r
}

func isPredecessor(fetch [][]byte, holder command.Lock) bool {
	gate := fetch[2]
	return len(gate) > 4 && holder.Gate == binary.LittleEndian.Uint32(gate) && !bytes.Equal(holder.ID, gate[4:])
}

// CheckReply returns the reply of the check within the reply to a Lock request, or nil if the locks were not granted.
func CheckReply(reply []byte) []byte {
	if elements, _ := command.Elements(reply); len(elements) == 1 {
		return elements[0]
	}
	return nil
}

// Commit returns the request that commits the transaction at the primary, and those that finish it at the secondaries. commands
// holds each partition's writes, encoded by AppendCommand.
func (s *LockSet) Commit(commands map[uint32][]byte) (commit Request, finishes []Request) {
	for _, partition := range s.partitions() {
		if partition != s.lock.Primary {
			finishes = append(finishes, s.step(command.StepFinish, partition, nil, commands[partition]))
		}
	}
	return s.step(command.StepCommit, s.lock.Primary, encodeRequests(finishes), commands[s.lock.Primary]), finishes
}

// Release returns the requests that unlock all keys without writing.
func (s *LockSet) Release() (releases []Request) {
	for _, partition := range s.partitions() {
		finish := cmp.Or(s.finish, stepSpecs[command.StepFinish][0])
		releases = append(releases, request(partition, finish, s.keys[partition], s.lock.ID, nil, emptyProgram))
	}
	return releases
}

// ReleaseEarlier returns the request that replaces one of Release which a partition has rejected. That happens if its last Lock named a
// key that a split had moved. ok is false if there was no earlier Lock.
func (s *LockSet) ReleaseEarlier(partition uint32) (r Request, ok bool) {
	return Release(partition, s.lock.ID, s.earlier[partition]), len(s.earlier[partition]) > 0
}

func (s *LockSet) partitions() []uint32 { return slices.Sorted(maps.Keys(s.keys)) }

func (s *LockSet) step(step command.Step, partition uint32, info, commands []byte) Request {
	return request(partition, stepSpecs[step][0], s.keys[partition], s.lock.ID, info, command.EncodeProgram(nil, commands))
}
