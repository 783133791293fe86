package twophase

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Plan describes how to execute a call whose keys span several partitions. It performs no I/O: the
// coordinating node sends the commands and passes the replies back. There are four kinds of plan:
//
//   - If every command can be split by partition, like SET and MSET in a transaction, each partition
//     executes its share.
//   - If, in addition, no command writes, they are executed under the locks and there is no write phase.
//     In both cases, a command on all keys of a partition locks the whole partition.
//   - A command with Spec.Phases, like LMOVE, runs as a read phase followed by a write phase.
//   - Otherwise the values are gathered on the coordinator, the commands run there, and the modified keys
//     are written back.
type Plan struct {
	Participants []*Participant // in ascending partition order
	router       *routing.Router
	call         *command.Call
	now          int64
	random       uint64

	reads       *routing.Fanout // commands executed under the locks
	phases      *command.Phases
	gather      bool
	splitsCheck bool            // a command with ChecksAllKeys or MergeFound is split
	writes      *routing.Fanout // commands that modify data
	time        *commonTime     // see UseCommonTime
	reply       *command.Reply  // if nil, the reply is merged from the commands' replies
	// NeedsLocks is set if the call covers whole partitions, so validating key versions (ReadVersions, ValidatedRead)
	// cannot replace locking.
	NeedsLocks bool
	// NoWait makes DECIDE fail instead of waiting for a lock. It needs formats.Workspaces.
	NoWait bool
	// SkipMemoryCheck stops the participants from rejecting steps for lack of memory, because the coordinator checks
	// Growth instead.
	SkipMemoryCheck bool
	// LoadScripts, if set, loads the known scripts into the gathered store so that they can run there.
	LoadScripts func(*store.Store)
	// Missing lists the undeclared keys that a script accessed. If there are any, the attempt had no effect and the
	// call must be planned again with them.
	Missing [][]byte
	// Unlisted holds the key patterns that a command enumerated but whose keys were not gathered. As with Missing, the
	// call must be planned again, with the patterns in Listed and their keys included.
	Unlisted [][]byte
	// Listed holds the patterns whose keys are included in the plan.
	Listed map[string]struct{}
	// Micros is the time of the first script that runs on gathered keys; see command.Context.Micros.
	Micros int64
	// ServerQueries, if set, lets scripts call commands that describe the server. Pending queries, like Missing keys,
	// require another attempt.
	ServerQueries *command.ServerQueries
	// Messages holds the messages published by commands that ran on the gathered keys.
	Messages []command.Message
	// Lookups holds the keyspace hits and misses of those commands.
	Lookups command.Lookups
}

// Participant is a partition that holds some of a transaction's keys.
type Participant struct {
	Partition uint32
	keys      [][]byte // distinct, with the watched keys first
	seen      map[string]struct{}
	watched   []command.Watched
	grown     int64 // bytes that gathered keys have gained
}

// NewPlan builds the plan for a cross-partition call, or returns an error reply. now, in milliseconds since the Unix
// epoch, and random supply the commands' clock and random seed. undeclared lists the undeclared keys that a script is
// known to need, and is nil if it needs none.
func NewPlan(r *routing.Router, c *command.Call, now int64, random uint64, undeclared [][]byte) (p *Plan, errMsg string) {
	// Copy the call, because the client may reuse it before cleanup has finished.
	p = &Plan{router: r, call: command.NewCall(c.Spec, c.Args, c.Out.Proto), now: now, random: random}
	p.call.ChargeTo(c.Allowance())
	p.call.Admitted = c.Admitted
	watched, commands, ok := c.Commands()
	if !ok {
		return nil, command.ErrMalformedTxn
	}
	for _, w := range watched {
		participant := p.participant(r.Partition(r.Slot(w.Key)))
		participant.watched = append(participant.watched, w)
		participant.addKey(w.Key)
	}
	for _, key := range undeclared {
		p.participant(r.Partition(r.Slot(key))).addKey(key)
	}
	all, splittable := routing.NewFanout(r), undeclared == nil
	swaps := c.Spec.NodeCoordinated && len(commands) == 1 && commands[0].Spec.IsSwap()
	locksPartitions := p.lockInBulk(c)
	for _, each := range commands {
		if !locksPartitions {
			p.addKeys(each)
		}
		if !all.Add(each.Spec, each.Args, each.Out.Proto) || needsGathering(each) {
			splittable = false
		}
		if each.Spec.ChecksAllKeys || each.Spec.Merge == command.MergeFound {
			_, one := r.OnePartition(each.Spec, each.Args)
			p.splitsCheck = p.splitsCheck || !one
		}
	}
	if c.Spec.NodeCoordinated || c.Spec.Scope == command.Partitions && c.Spec.Phases == nil {
		if locksPartitions, errMsg = p.addPartitionLocks(commands, splittable || swaps); errMsg != "" {
			return nil, errMsg
		}
	}
	if splittable && p.lockUndeclared(commands) {
		locksPartitions = true
	}
	if splittable && p.lockForKeyless(all) {
		locksPartitions = true
	}
	p.NeedsLocks = locksPartitions
	switch {
	case splittable && c.Spec.IsWrite():
		if p.writes = all; locksPartitions || c.AvoidsWaiters {
			p.reads = routing.NewFanout(r) // the primary needs a lock too
		}
	case splittable:
		p.reads = all
	case swaps:
		args := commands[0].Args
		p.phases = commands[0].Spec.Phases(r.WithPartitionLockKeys(args, r.AffectedPartitions(commands[0].Spec, args)))
		p.reads = p.splitCommands(p.phases.Reads)
	case c.Spec.Phases != nil:
		p.phases = c.Spec.Phases(c.Args)
		p.reads = p.splitCommands(p.phases.Reads)
	default:
		p.gather = true
		p.reads = routing.NewFanout(r)
		for _, participant := range p.Participants {
			p.reads.Add(packSpec, append([][]byte{[]byte(packSpec.Name)}, participant.keys...), 2)
		}
	}
	return p, ""
}

func (p *Plan) addKeys(c *command.Call) {
	for _, k := range c.Spec.KeyArgs(c.Args) {
		key := c.Args[k.Index]
		p.participant(p.router.Partition(p.router.Slot(key))).addKey(key)
	}
}

func (p *Plan) participant(partition uint32) *Participant {
	i, found := slices.BinarySearchFunc(p.Participants, partition, func(p *Participant, n uint32) int { return int(p.Partition) - int(n) })
	if !found {
		p.Participants = slices.Insert(p.Participants, i, &Participant{Partition: partition, seen: map[string]struct{}{}})
	}
	return p.Participants[i]
}

// addKey adds a copy of key, because locks may have to be released after the client has disconnected.
func (p *Participant) addKey(key []byte) {
	if _, found := p.seen[string(key)]; !found {
		p.seen[string(key)] = struct{}{}
		p.keys = append(p.keys, bytes.Clone(key))
	}
}

// splitCommands splits commands by partition. It panics if one cannot be split.
func (p *Plan) splitCommands(commands [][][]byte) *routing.Fanout {
	s := routing.NewFanout(p.router)
	for _, args := range commands {
		if spec := p.call.Spec.Table().Executable(args); spec == nil || !s.Add(spec, args, p.call.Out.Proto) {
			panic("command: the steps of " + p.call.Spec.FullName + " cannot be split by partition")
		}
	}
	return s
}

// IsIncomplete reports whether the attempt had no effect because of Missing keys, Unlisted patterns or pending server
// queries.
func (p *Plan) IsIncomplete() bool {
	return len(p.Missing)+len(p.Unlisted) > 0 || p.ServerQueries.HasPending()
}

// RunsLocally reports whether PlanWrites executes the commands itself, on copies of their keys.
func (p *Plan) RunsLocally() bool { return p.gather }

// SkipsPrimaryLock reports whether the primary can commit without being locked first, because the plan has no read phase.
func (p *Plan) SkipsPrimaryLock() bool { return p.reads == nil }

// Primary returns the participant that stores the commit record, which is the last one.
func (p *Plan) Primary() *Participant { return p.Participants[len(p.Participants)-1] }

// Lock returns the command that locks a participant's keys.
func (p *Plan) Lock(participant *Participant, l *command.Lock) (*command.Spec, [][]byte) {
	l.Primary = p.Primary().Partition
	return p.step(command.StepLock, participant, l.ID, l.Info(), participant.watched, p.reads)
}

// ReadVersions returns the command that reads the versions of a participant's keys. Pass its reply to ValidatedRead.
func (p *Plan) ReadVersions(participant *Participant) (*command.Spec, [][]byte) {
	return command.WatchCommand(participant.keys)
}

// ValidatedRead returns the command that runs a participant's share of a read-only call, provided that none of its keys has
// changed since ReadVersions. If that holds for every participant, all keys had these values between the last
// ReadVersions and the first ValidatedRead, so no locks are needed. Pass the command's reply to HandleLockReply. ok is
// false if versionsReply is an error.
func (p *Plan) ValidatedRead(participant *Participant, versionsReply []byte) (spec *command.Spec, args [][]byte, ok bool) {
	tokens, ok := command.Tokens(versionsReply, len(participant.keys))
	if !ok {
		return nil, nil, false
	}
	watched := slices.Clone(participant.watched) // these are the first keys, and their tokens are older
	for i := len(watched); i < len(tokens); i++ {
		watched = append(watched, command.Watched{Key: participant.keys[i], Token: tokens[i]})
	}
	spec, args = p.readCommand(participant, watched)
	return spec, args, true
}

// UnvalidatedRead is like ValidatedRead but ignores concurrent changes. It is used to discover which keys a script needs.
func (p *Plan) UnvalidatedRead(participant *Participant) (*command.Spec, [][]byte) {
	return p.readCommand(participant, nil)
}

func (p *Plan) readCommand(participant *Participant, watched []command.Watched) (*command.Spec, [][]byte) {
	return command.ViewCommand(command.EncodeProgram(watched, p.reads.Commands(participant.Partition)), participant.keys)
}

// step returns the command for one step of the transaction at a participant.
func (p *Plan) step(
	step command.Step, participant *Participant, id, info []byte, watched []command.Watched, s *routing.Fanout,
) (*command.Spec, [][]byte) {
	specs := stepSpecs[step]
	if step == command.StepDecide && p.NoWait {
		specs = tryDecideSpecs
	}
	spec := specs[0]
	if p.call.NeedsCapacity() && !p.SkipMemoryCheck && specs[1] != nil {
		spec = specs[1]
	}
	commands := s.Commands(participant.Partition)
	return spec, append([][]byte{[]byte(spec.Name), id, info, command.EncodeProgram(watched, commands)}, participant.keys...)
}

// HandleLockReply records the reply to a Lock command and reports whether the lock was granted.
func (p *Plan) HandleLockReply(participant *Participant, reply []byte) bool {
	return IsExecuted(reply) && p.reads.SetReplies(participant.Partition, reply)
}

// IsExecuted reports whether reply is the result of an executed program.
func IsExecuted(reply []byte) bool {
	n, _, ok := command.ReplyHeader(reply, '*')
	return ok && n >= 0
}

// ChangedReply is a step's reply if a watched key has changed or the lock is no longer held.
const ChangedReply = "*-1\r\n"

// HasChanged reports whether reply is ChangedReply.
func HasChanged(reply []byte) bool { return string(reply) == ChangedReply }

// PlanWrites computes the write phase once all required locks are held. It returns the participants that have writes.
func (p *Plan) PlanWrites() []*Participant {
	switch {
	case p.writes != nil:
	case p.gather:
		p.runGathered()
	case p.phases != nil:
		r := &command.Reply{Proto: p.call.Out.Proto}
		p.writes = p.splitCommands(p.phases.Writes(p.reads.Replies(), r))
		if len(r.Buf) > 0 {
			if p.reply = r; p.call.Spec.NodeCoordinated {
				p.reply = &command.Reply{Proto: r.Proto}
				p.reply.Array(1)
				p.reply.Buf = append(p.reply.Buf, r.Buf...)
			}
		}
	default:
		p.writes = routing.NewFanout(p.router)
		p.reply = p.replyOf(p.reads)
	}
	return slices.DeleteFunc(slices.Clone(p.Participants), func(at *Participant) bool { return len(p.writes.Calls(at.Partition)) == 0 })
}

// Commit returns the command that commits the transaction at the primary. It includes the commands for the other
// participants.
func (p *Plan) Commit(id []byte) (*command.Spec, [][]byte) {
	var secondaries []byte
	for _, participant := range p.Participants[:len(p.Participants)-1] {
		_, args := p.Finish(participant, id)
		secondaries = command.AppendCommand(secondaries, args)
	}
	last := p.Primary()
	if p.SkipsPrimaryLock() {
		return p.step(command.StepDecide, last, id, secondaries, last.watched, p.writes)
	}
	return p.step(command.StepCommit, last, id, secondaries, nil, p.writes)
}

// Finish returns the command that applies a participant's writes and unlocks its keys.
func (p *Plan) Finish(participant *Participant, id []byte) (*command.Spec, [][]byte) {
	return p.step(command.StepFinish, participant, id, nil, nil, p.writes)
}

// Release returns the command that unlocks a participant's keys without writing.
func (p *Plan) Release(participant *Participant, id []byte) (*command.Spec, [][]byte) {
	return p.step(command.StepFinish, participant, id, nil, nil, nil)
}

// Resolve returns the command that asks the primary for a transaction's outcome, aborting it if it has not committed.
func Resolve(id []byte) (*command.Spec, [][]byte) {
	return resolveSpec, [][]byte{[]byte(resolveSpec.Name), id}
}

// IsAborted reports whether the reply to Resolve says that the transaction has aborted.
func IsAborted(reply []byte) bool { return command.IsInteger(reply, 0) }

// IsCommittedWithoutReply reports whether the reply to Resolve says that the transaction has committed, but that the commit record
// does not have the primary's reply.
func IsCommittedWithoutReply(reply []byte) bool { return command.IsInteger(reply, 1) }

// DeleteRecords returns the command that deletes or compacts commit records. mode is DropRecord or KeepStatus.
func DeleteRecords(mode []byte, ids [][]byte) (*command.Spec, [][]byte) {
	return deleteRecordsSpec, append([][]byte{[]byte(deleteRecordsSpec.Name), mode}, ids...)
}

// Release returns the command that unlocks the keys of an aborted transaction.
func Release(id []byte, keys [][]byte) (*command.Spec, [][]byte) {
	spec := stepSpecs[command.StepFinish][0]
	return spec, append([][]byte{[]byte(spec.Name), id, nil, command.EncodeProgram(nil, nil)}, keys...)
}

// HandleFinishReply records a participant's reply to its writes and reports whether they were executed.
func (p *Plan) HandleFinishReply(participant *Participant, reply []byte) bool {
	return IsExecuted(reply) && p.writes.SetReplies(participant.Partition, reply)
}

// NeedsReply reports whether the client's reply depends on this participant's reply, rather than only on its success.
func (p *Plan) NeedsReply(participant *Participant) bool {
	return p.reply == nil && p.writes.NeedsReplies(participant.Partition)
}

// Reply returns the reply to the client.
func (p *Plan) Reply() []byte {
	if p.reply == nil {
		p.reply = p.replyOf(p.writes)
	}
	return p.reply.Buf
}

// Denials returns what the scripts that ran on the coordinating node were denied.
func (p *Plan) Denials() command.Denials {
	if p.reply == nil {
		return nil
	}
	return p.reply.Denials
}

func (p *Plan) replyOf(s *routing.Fanout) *command.Reply { return p.call.JoinReplies(s.Replies()) }

// Gathers reports whether the commands run on the coordinating node, on copies of keys that are known in advance.
func (p *Plan) Gathers() bool { return p.gather }

// PrefersWorkspace reports whether the call should run in a workspace instead: the plan would copy whole values, a command could
// fail in one partition and take effect in another, or each partition could fill the reply of a stream read.
func (p *Plan) PrefersWorkspace() bool { return p.gather || p.splitsCheck }
