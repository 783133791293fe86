package command

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/store"
)

// Plan describes how to execute a call whose keys span several partitions; see two_phase.go. It performs no I/O: the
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
	router       *Router
	call         *Call
	now          int64
	random       uint64

	reads  *Fanout // commands executed under the locks
	phases *Phases
	gather bool
	writes *Fanout // commands that modify data
	reply  *Reply  // if nil, the reply is merged from those of the commands
	// NeedsLocks is set if the call covers whole partitions, so validating key versions (ReadVersions, ValidatedRead)
	// cannot replace locking.
	NeedsLocks bool
	// SkipMemoryCheck stops the participants from rejecting steps for lack of memory, because the coordinator checks
	// Growth instead.
	SkipMemoryCheck bool
	// Library, if set, loads the known scripts into the gathered store so that they can run there.
	LoadScripts func(*store.Store)
	// Missing lists the undeclared keys that a script accessed. If there are any, the attempt had no effect and the
	// call must be planned again with them.
	Missing [][]byte
	// Unlisted holds the key patterns that a command enumerated but whose keys were not gathered. As with Missing, the
	// call must be planned again, with the patterns in Listed and their keys included.
	Unlisted [][]byte
	// Listed holds the patterns whose keys are included in the plan.
	Listed map[string]struct{}
	// Inquiries, if set, lets scripts call commands that describe the server. Pending queries, like Missing keys,
	// require another attempt.
	ServerQueries *ServerQueries
	// Messages holds the messages published by commands that ran on the gathered keys.
	Messages []Message
}

// Participant is a partition that holds some of a transaction's keys.
type Participant struct {
	Partition uint32
	keys      [][]byte // distinct, with the watched keys first
	seen      map[string]struct{}
	watched   []Watched
	grown     int64 // bytes that gathered keys have gained
}

// Phases describes how to execute a cross-partition command without gathering its values.
type Phases struct {
	// Reads lists the read-only commands of the first phase. They see a consistent snapshot of all keys.
	Reads [][][]byte
	// Writes receives the replies to Reads and returns the commands of the write phase. Their reply becomes the call's
	// reply unless the function writes one to r, which it must do if it returns no commands.
	Writes func(replies [][]byte, r *Reply) [][][]byte
}

// Rejected returns the phases of a call with invalid arguments. They only produce the given reply.
func Rejected(reply []byte) *Phases {
	return &Phases{Writes: func(_ [][]byte, r *Reply) [][][]byte {
		r.Buf = append(r.Buf, reply...)
		return nil
	}}
}

// Plan builds the plan for a cross-partition call, or returns an error reply. now, in milliseconds since the Unix
// epoch, and random supply the commands' clock and random seed. undeclared lists the undeclared keys that a script is
// known to need, and is nil if it needs none.
func (r *Router) Plan(c *Call, now int64, random uint64, undeclared [][]byte) (p *Plan, errMsg string) {
	// Copy the call, because the client may reuse it before cleanup has finished.
	p = &Plan{router: r, call: NewCall(c.Spec, c.Args, c.Out.Proto), now: now, random: random}
	p.call.ChargeTo(c.Allowance())
	watched, commands, ok := c.commands()
	if !ok {
		return nil, errMalformed
	}
	for _, w := range watched {
		participant := p.participant(r.Partition(r.Slot(w.Key)))
		participant.watched = append(participant.watched, w)
		participant.addKey(w.Key)
	}
	for _, key := range undeclared {
		p.participant(r.Partition(r.Slot(key))).addKey(key)
	}
	all, splittable := &Fanout{router: r}, undeclared == nil
	swaps := c.Spec.NodeCoordinated && len(commands) == 1 && commands[0].Spec.Scope == Partitions && commands[0].Spec.Phases != nil
	for _, command := range commands {
		for _, k := range command.Spec.KeyArgs(command.Args) {
			key := command.Args[k.Index]
			p.participant(r.Partition(r.Slot(key))).addKey(key)
		}
		if !all.add(command.Spec, command.Args, command.Out.Proto) || command.needsGathering() {
			splittable = false
		}
	}
	locksPartitions := false
	if c.Spec.NodeCoordinated || c.Spec.Scope == Partitions && c.Spec.Phases == nil {
		if locksPartitions, errMsg = p.addPartitionLocks(commands, splittable || swaps); errMsg != "" {
			return nil, errMsg
		}
	}
	if splittable && p.lockUndeclared(commands) {
		locksPartitions = true
	}
	p.NeedsLocks = locksPartitions
	switch {
	case splittable && c.Spec.IsWrite():
		if p.writes = all; locksPartitions {
			p.reads = &Fanout{router: r} // the primary needs a lock too
		}
	case splittable:
		p.reads = all
	case swaps:
		args := commands[0].Args
		p.phases = commands[0].Spec.Phases(r.withPartitionLockKeys(args, r.affectedPartitions(commands[0].Spec, args)))
		p.reads = p.splitCommands(p.phases.Reads)
	case c.Spec.Phases != nil:
		p.phases = c.Spec.Phases(c.Args)
		p.reads = p.splitCommands(p.phases.Reads)
	default:
		p.gather = true
		p.reads = &Fanout{router: r}
		for _, participant := range p.Participants {
			p.reads.add(packSpec, append([][]byte{[]byte(packSpec.Name)}, participant.keys...), 2)
		}
	}
	return p, ""
}

// commands decomposes a call into its watched keys and individual commands.
func (c *Call) commands() (watched []Watched, commands []*Call, ok bool) {
	if !c.Spec.NodeCoordinated && c.Spec != execGrowing && c.Spec != execWriting && c.Spec != execReading {
		return nil, []*Call{NewCall(c.Spec, c.Args, c.Out.Proto)}, true
	}
	program, ok := parseProgram(c.Args)
	if !ok {
		return nil, nil, false
	}
	for i, token := range program.eachToken() {
		watched = append(watched, Watched{Key: program.watched[i], Token: token})
	}
	for b := program.commands; ; {
		args, more := b.Next(nil)
		if !more {
			return watched, commands, true
		}
		spec := c.Spec.table.Executable(args[1:])
		if spec == nil {
			return nil, nil, false
		}
		commands = append(commands, NewCall(spec, args[1:], args[0][0]))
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
func (p *Plan) splitCommands(commands [][][]byte) *Fanout {
	s := &Fanout{router: p.router}
	for _, args := range commands {
		if spec := p.call.Spec.table.Executable(args); spec == nil || !s.add(spec, args, p.call.Out.Proto) {
			panic("command: the steps of " + p.call.Spec.FullName + " cannot be taken apart")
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
func (p *Plan) Lock(participant *Participant, l *Lock) (*Spec, [][]byte) {
	l.Primary = p.Primary().Partition
	return p.step(StepLock, participant, l.ID, l.encodeInfo(), participant.watched, p.reads.of(participant.Partition))
}

// ReadVersions returns the command that reads the versions of a participant's keys. Pass its reply to ValidatedRead.
func (p *Plan) ReadVersions(participant *Participant) (*Spec, [][]byte) {
	return watchSpec, append([][]byte{[]byte(watchSpec.Name)}, participant.keys...)
}

// ValidatedRead returns the command that runs a participant's share of a read-only call, provided that none of its keys has
// changed since ReadVersions. If that holds for every participant, all keys had these values between the last
// ReadVersions and the first ValidatedRead, so no locks are needed. Pass the command's reply to HandleLockReply. ok is
// false if versionsReply is an error.
func (p *Plan) ValidatedRead(participant *Participant, versionsReply []byte) (spec *Spec, args [][]byte, ok bool) {
	tokens, ok := Tokens(versionsReply, len(participant.keys))
	if !ok {
		return nil, nil, false
	}
	watched := slices.Clone(participant.watched) // these are the first keys, and their tokens are older
	for i := len(watched); i < len(tokens); i++ {
		watched = append(watched, Watched{Key: participant.keys[i], Token: tokens[i]})
	}
	spec, args = p.readCommand(participant, watched)
	return spec, args, true
}

// UnvalidatedRead is like ValidatedRead but ignores concurrent changes. It is used to discover which keys a script needs.
func (p *Plan) UnvalidatedRead(participant *Participant) (*Spec, [][]byte) {
	return p.readCommand(participant, nil)
}

func (p *Plan) readCommand(participant *Participant, watched []Watched) (*Spec, [][]byte) {
	var commands []byte
	if s := p.reads.of(participant.Partition); s != nil {
		commands = s.commands.commands
	}
	return viewSpec, append([][]byte{[]byte(viewSpec.Name), programOf(watched, commands)}, participant.keys...)
}

// step returns the command for one step of the transaction at a participant.
func (p *Plan) step(step Step, participant *Participant, id, info []byte, watched []Watched, s *partitionProgram) (*Spec, [][]byte) {
	spec := stepSpecs[step][0]
	if p.call.Spec.Flags&DenyOOM != 0 && !p.SkipMemoryCheck && stepSpecs[step][1] != nil {
		spec = stepSpecs[step][1]
	}
	var commands []byte
	if s != nil {
		commands = s.commands.commands
	}
	return spec, append([][]byte{[]byte(spec.Name), id, info, programOf(watched, commands)}, participant.keys...)
}

// HandleLockReply records the reply to a Lock command and reports whether the lock was granted.
func (p *Plan) HandleLockReply(participant *Participant, reply []byte) bool {
	return isExecuted(reply) && p.reads.of(participant.Partition).setReplies(reply)
}

// isExecuted reports whether reply is the result of an executed program.
func isExecuted(reply []byte) bool {
	n, _, ok := ReplyHeader(reply, '*')
	return ok && n >= 0
}

// HasChanged reports whether reply says that a watched key has changed or that the lock is no longer held.
func HasChanged(reply []byte) bool { return string(reply) == "*-1\r\n" }

// PlanWrites computes the write phase once all required locks are held. It returns the participants that have writes.
func (p *Plan) PlanWrites() []*Participant {
	switch {
	case p.writes != nil:
	case p.gather:
		p.runGathered()
	case p.phases != nil:
		r := &Reply{Proto: p.call.Out.Proto}
		p.writes = p.splitCommands(p.phases.Writes(p.reads.replies(), r))
		if len(r.Buf) > 0 {
			if p.reply = r; p.call.Spec.NodeCoordinated {
				p.reply = &Reply{Proto: r.Proto}
				p.reply.Array(1)
				p.reply.Buf = append(p.reply.Buf, r.Buf...)
			}
		}
	default:
		p.writes = &Fanout{router: p.router}
		p.reply = p.replyOf(p.reads)
	}
	return slices.DeleteFunc(slices.Clone(p.Participants), func(at *Participant) bool { return p.writes.of(at.Partition) == nil })
}

// Commit returns the command that commits the transaction at the primary. It includes the commands for the other
// participants.
func (p *Plan) Commit(id []byte) (*Spec, [][]byte) {
	var secondaries []byte
	for _, participant := range p.Participants[:len(p.Participants)-1] {
		_, args := p.Finish(participant, id)
		secondaries = AppendCommand(secondaries, args)
	}
	last := p.Primary()
	if p.SkipsPrimaryLock() {
		return p.step(StepDecide, last, id, secondaries, last.watched, p.writes.of(last.Partition))
	}
	return p.step(StepCommit, last, id, secondaries, nil, p.writes.of(last.Partition))
}

// Finish returns the command that applies a participant's writes and unlocks its keys.
func (p *Plan) Finish(participant *Participant, id []byte) (*Spec, [][]byte) {
	return p.step(StepFinish, participant, id, nil, nil, p.writes.of(participant.Partition))
}

// Release returns the command that unlocks a participant's keys without writing.
func (p *Plan) Release(participant *Participant, id []byte) (*Spec, [][]byte) {
	return p.step(StepFinish, participant, id, nil, nil, nil)
}

// Resolve returns the command that asks the primary for a transaction's outcome, aborting it if it has not committed.
func Resolve(id []byte) (*Spec, [][]byte) { return resolveSpec, [][]byte{[]byte(resolveSpec.Name), id} }

// DeleteRecords returns the command that deletes or compacts commit records. mode is DropRecord or KeepStatus.
func DeleteRecords(mode []byte, ids [][]byte) (*Spec, [][]byte) {
	return deleteRecordsSpec, append([][]byte{[]byte(deleteRecordsSpec.Name), mode}, ids...)
}

// Release returns the command that unlocks the keys of an aborted transaction.
func Release(id []byte, keys [][]byte) (*Spec, [][]byte) {
	return stepSpecs[StepFinish][0], append([][]byte{[]byte(stepSpecs[StepFinish][0].Name), id, nil, programOf(nil, nil)}, keys...)
}

// HandleFinishReply records a participant's reply to its writes and reports whether they were executed.
func (p *Plan) HandleFinishReply(participant *Participant, reply []byte) bool {
	return isExecuted(reply) && p.writes.of(participant.Partition).setReplies(reply)
}

// NeedsReply reports whether the client's reply depends on this participant's reply, rather than only on its success.
func (p *Plan) NeedsReply(participant *Participant) bool {
	s := p.writes.of(participant.Partition)
	return p.reply == nil && s != nil && slices.ContainsFunc(s.calls, func(c *Call) bool { return c.Spec.Merge != MergeOK })
}

// Reply returns the reply to the client.
func (p *Plan) Reply() []byte {
	if p.reply == nil {
		p.reply = p.replyOf(p.writes)
	}
	return p.reply.Buf
}

func (p *Plan) replyOf(s *Fanout) *Reply {
	r := &Reply{Proto: p.call.Out.Proto}
	replies := s.replies()
	isExec, size := strings.HasPrefix(p.call.Spec.Name, "ringkv.exec"), 0
	for _, reply := range replies {
		size += len(reply)
	}
	switch {
	case size > maxEncodedReply && !p.call.Spec.IsWrite():
		r.Error(ErrReplyTooLong)
		return r
	case !isExec && len(replies) == 1:
		r.Buf = replies[0]
		return r
	}
	if r.Buf = make([]byte, 0, size+headRoom); isExec {
		r.Array(len(replies))
	}
	for _, reply := range replies {
		r.Buf = append(r.Buf, reply...)
	}
	return r
}
