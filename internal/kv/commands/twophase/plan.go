package twophase

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// Plan builds the steps of a call whose commands for each partition are known in advance. It performs no I/O: the coordinator sends
// the requests and passes the results back. The commands run in their own partitions, in one of three ways:
//
//   - If every command divides by partition, like SET and MSET, each participant executes its share when the transaction commits.
//   - If, in addition, no command writes, they run under the locks, or without locks as a Snapshot.
//   - A command with Spec.Phases, like LMOVE, reads under the locks, and the coordinator derives the writes from the replies.
type Plan struct {
	Shape
	Router       *routing.Router
	Participants []*Participant // in ascending partition order
	// Locks has the locks that have been requested.
	Locks LockSet

	call   *command.Call
	spare  []byte          // for copies of keys
	reads  *routing.Fanout // commands executed under the locks; nil if the primary needs no lock
	phases *command.Phases
	writes *routing.Fanout // commands that modify data
	time   *commonTime     // see UseCommonTime
	reply  *command.Reply  // if nil, the reply is merged from the commands' replies
}

// Shape describes how the commands of a call relate to the partitions.
type Shape struct {
	// Combines is set if a command needs the values of several partitions together, as RENAME and scripts do. The plan then has no steps.
	Combines bool
	// Correlates is set if a command divides by partition, but not perfectly: it could fail in one partition and take effect in another,
	// or each partition could fill its whole reply.
	Correlates bool
	// LocksPartitions is set if the call covers whole partitions, so the versions of its keys cannot validate a read.
	LocksPartitions bool
	// Divides is set if the call is nothing but commands on keys in several partitions, which depend neither on each other, nor on watched
	// keys or blocked clients. It can then be a SharedCall.
	Divides bool
}

// Participant is a partition that holds some of a transaction's keys.
type Participant struct {
	Partition uint32
	Keys      [][]byte // distinct, with the watched keys first
	watched   []command.Watched
	set       map[string]struct{} // of Keys, once there are more than fewKeys
}

// fewKeys is the number of keys up to which a search is faster than a set.
const fewKeys = 8

func (at *Participant) has(key []byte) bool {
	if at.set == nil {
		return slices.ContainsFunc(at.Keys, func(other []byte) bool { return bytes.Equal(other, key) })
	}
	_, found := at.set[string(key)]
	return found
}

func (at *Participant) add(key []byte) {
	if at.Keys = append(at.Keys, key); len(at.Keys) <= fewKeys {
		return
	}
	if at.set == nil {
		at.set = map[string]struct{}{}
	}
	for _, key := range at.Keys[len(at.set):] {
		at.set[string(key)] = struct{}{}
	}
}

// NewPlan builds the plan for a cross-partition call, or returns nil if the call is malformed. lock identifies the transaction.
func NewPlan(r *routing.Router, c *command.Call, lock command.Lock) *Plan {
	watched, commands, ok := c.Commands()
	if !ok {
		return nil
	}
	p := &Plan{Router: r, Locks: LockSet{lock: lock}}
	// Copy the call, because the client may reuse it before cleanup has finished.
	p.call = &command.Call{Spec: c.Spec, Args: c.Args, Admitted: c.Admitted, Out: command.Reply{Proto: c.Out.Proto}}
	for _, w := range watched {
		at := p.owner(w.Key)
		at.watched = append(at.watched, w)
		p.addKey(at, w.Key)
	}
	all, divides := routing.NewFanout(r), !c.Spec.MayAccessUndeclared
	for _, each := range commands {
		divides = divides && !seesOtherPartitions(each) && all.AddCall(each)
		if each.Spec.ChecksAllKeys || each.Spec.Merge == command.MergeFound {
			_, one := r.OnePartition(each.Spec, each.Args)
			p.Correlates = p.Correlates || !one
		}
	}
	swaps := c.Spec.NodeCoordinated && len(commands) == 1 && commands[0].Spec.IsSwap()
	if p.Combines = !divides && !swaps && c.Spec.Phases == nil; p.Combines {
		return p
	}
	if !p.lockInBulk(c) {
		for _, each := range commands {
			each.Spec.AnyKey(each.Args, func(key []byte) bool {
				p.addKey(p.owner(key), key)
				return false
			})
		}
	}
	if c.Spec.NodeCoordinated || c.Spec.Scope == command.Partitions && c.Spec.Phases == nil {
		p.lockAffected(commands)
	}
	switch {
	case divides:
		p.lockUndeclared(commands, all)
		if !c.Spec.IsWrite() {
			p.reads = all
		} else if p.writes = all; p.LocksPartitions || lock.AvoidsWaiters {
			p.reads = routing.NewFanout(r) // the primary needs a lock too
		}
		isPlain := len(watched) == 0 && !lock.AvoidsWaiters && !c.Spec.NodeCoordinated && !all.HasMalformed
		p.Divides = isPlain && !p.LocksPartitions && !p.Correlates && len(p.Participants) > 1
	case swaps:
		args := commands[0].Args
		p.phases = commands[0].Spec.Phases(r.WithPartitionLockKeys(args, r.AffectedPartitions(commands[0].Spec, args)))
	default:
		p.phases = c.Spec.Phases(c.Args)
	}
	if p.phases != nil {
		p.reads = p.splitCommands(p.phases.Reads)
	}
	return p
}

// seesOtherPartitions reports whether a command uses keys that it does not name, wherever they are. KEYS counts as one because it is slow.
func seesOtherPartitions(c *command.Call) bool {
	return c.Spec.Name == "keys" || c.Spec.AccessesUndeclared != nil && c.Spec.AccessesUndeclared(c.Spec, c.Args)
}

func (p *Plan) owner(key []byte) *Participant {
	return p.participant(p.Router.Partition(p.Router.Slot(key)))
}

func (p *Plan) participant(partition uint32) *Participant {
	i, found := slices.BinarySearchFunc(p.Participants, partition, func(p *Participant, n uint32) int { return int(p.Partition) - int(n) })
	if !found {
		p.Participants = slices.Insert(p.Participants, i, &Participant{Partition: partition, Keys: make([][]byte, 0, fewKeys)})
	}
	return p.Participants[i]
}

// addKey adds a copy of key, because locks may have to be released after the client has disconnected.
func (p *Plan) addKey(at *Participant, key []byte) {
	if at.has(key) {
		return
	}
	if len(p.spare) < len(key) {
		p.spare = make([]byte, max(len(key), 256))
	}
	n := copy(p.spare, key)
	at.add(p.spare[:n:n])
	p.spare = p.spare[n:]
}

// splitCommands splits commands by partition. It panics if one cannot be split.
func (p *Plan) splitCommands(commands [][][]byte) *routing.Fanout {
	s := routing.NewFanout(p.Router)
	for _, args := range commands {
		if spec := p.call.Spec.Table().Executable(args); spec == nil || !s.Add(spec, args, p.call.Out.Proto) {
			panic("command: the steps of " + p.call.Spec.FullName + " cannot be split by partition")
		}
	}
	return s
}

func (p *Plan) primary() *Participant { return p.Participants[len(p.Participants)-1] }

// ToLock returns the participants that need a LOCK. The primary, which is the last, needs none unless the plan reads under its locks.
func (p *Plan) ToLock() []*Participant {
	if p.reads == nil {
		return p.Participants[:len(p.Participants)-1]
	}
	return p.Participants
}

// Lock returns the request that locks a participant's keys, and adds them to Locks. Pass its result to SetReads. It must not be sent
// twice, because the duplicate could arrive after the transaction has ended.
func (p *Plan) Lock(at *Participant, noWait bool) Request {
	l := &p.Locks
	l.lock.Primary, l.lock.NoWait = p.primary().Partition, noWait
	l.setKeys(at.Partition, at.Keys)
	return p.step(stepSpecs[command.StepLock], at, l.lock.Info(), at.watched, p.reads)
}

// step returns the request for a step at a participant. specs has its command without and with DenyOOM.
func (p *Plan) step(specs [2]*command.Spec, at *Participant, info []byte, watched []command.Watched, program *routing.Fanout) Request {
	spec := specs[0]
	if p.call.NeedsCapacity() && specs[1] != nil {
		spec = specs[1]
	}
	return request(at.Partition, spec, at.Keys, p.Locks.ID(), info, command.EncodeProgram(watched, program.Commands(at.Partition)))
}

// SetReads records the result of Lock or of a read, and reports whether it is a success.
func (p *Plan) SetReads(at *Participant, r Result) bool {
	return r.Status == OK && p.reads.SetReplies(at.Partition, r.Reply)
}

// PlanWrites computes the writes once all reads have their results, and returns the participants that have any.
func (p *Plan) PlanWrites() (writers []*Participant) {
	switch {
	case p.phases != nil:
		r := &command.Reply{Proto: p.call.Out.Proto}
		p.writes = p.splitCommands(p.phases.Writes(p.reads.Replies(), r))
		if len(r.Buf) > 0 {
			p.reply = p.call.JoinReplies([][]byte{r.Buf})
		}
	case p.writes == nil:
		p.writes, p.reply = routing.NewFanout(p.Router), p.call.JoinReplies(p.reads.Replies())
	}
	return slices.DeleteFunc(slices.Clone(p.Participants), func(at *Participant) bool { return len(p.writes.Calls(at.Partition)) == 0 })
}

// NeedsCommitRecord reports whether the writers must commit through the primary. If not, there is only one, and its Finish is enough.
// With a common time it is not, so that the primary can resolve an unknown outcome.
func (p *Plan) NeedsCommitRecord(writers []*Participant) bool {
	return len(writers) > 1 || p.reads == nil || p.time != nil
}

// Commit returns the request that commits the transaction at the primary, and those that finish it at the other participants, in order.
// With noWait, a primary that is not locked yet fails instead of waiting for another transaction.
func (p *Plan) Commit(noWait bool) (commit Request, finishes []Request) {
	for _, at := range p.Participants[:len(p.Participants)-1] {
		finishes = append(finishes, p.Finish(at))
	}
	specs, watched := stepSpecs[command.StepDecide], p.primary().watched
	if p.reads != nil {
		specs, watched = stepSpecs[command.StepCommit], nil
	} else if noWait {
		specs = tryDecideSpecs
	}
	return p.step(specs, p.primary(), encodeRequests(finishes), watched, p.writes), finishes
}

// Finish returns the request that applies a participant's writes and unlocks its keys.
func (p *Plan) Finish(at *Participant) Request {
	return p.step(stepSpecs[command.StepFinish], at, nil, nil, p.writes)
}

// SetWrites records the result of a participant's step in a committed transaction. It returns false if the client's reply depends on
// one that has been lost, as it is if recovery has finished the participant first.
func (p *Plan) SetWrites(at *Participant, r Result) bool {
	return r.Status == OK && p.writes.SetReplies(at.Partition, r.Reply) || p.reply != nil || !p.writes.NeedsReplies(at.Partition)
}

// Reply returns the reply to the client.
func (p *Plan) Reply() *command.Reply {
	if p.reply == nil {
		p.reply = p.call.JoinReplies(p.writes.Replies())
	}
	return p.reply
}
