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
	Places []*Place // in ascending partition order
	router *Router
	call   *Call
	now    int64
	random uint64

	look   *Spread // commands executed under the locks
	apart  *Steps
	gather bool
	act    *Spread // commands that modify data
	answer *Reply  // if nil, the reply is merged from those of the commands
	// NeedsLocks is set if the call covers whole partitions, so validating key versions (ReadVersions, ValidatedRead)
	// cannot replace locking.
	NeedsLocks bool
	// CheckedLater stops the participants from rejecting steps for lack of memory, because the coordinator checks
	// Growth instead.
	CheckedLater bool
	// Library, if set, loads the known scripts into the gathered store so that they can run there.
	Library func(*store.Store)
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
	Inquiries *Inquiries
	// Messages holds the messages published by commands that ran on the gathered keys.
	Messages []Message
}

// Place is a partition that holds some of a transaction's keys.
type Place struct {
	Partition uint32
	keys      [][]byte // distinct, with the watched keys first
	seen      map[string]struct{}
	watched   []Watched
	grown     int64 // bytes that gathered keys have gained
}

// Steps describes how to execute a cross-partition command without gathering its values.
type Steps struct {
	// Look lists the read-only commands of the first phase. They see a consistent snapshot of all keys.
	Look [][][]byte
	// Act receives the replies to Reads and returns the commands of the write phase. Their reply becomes the call's
	// reply unless the function writes one to r, which it must do if it returns no commands.
	Act func(replies [][]byte, r *Reply) [][][]byte
}

// Refused returns the phases of a call with invalid arguments. They only produce the given reply.
func Refused(reply []byte) *Steps {
	return &Steps{Act: func(_ [][]byte, r *Reply) [][][]byte {
		r.Buf = append(r.Buf, reply...)
		return nil
	}}
}

// Plan builds the plan for a cross-partition call, or returns an error reply. now, in milliseconds since the Unix
// epoch, and random supply the commands' clock and random seed. undeclared lists the undeclared keys that a script is
// known to need, and is nil if it needs none.
func (r *Router) Plan(c *Call, now int64, random uint64, reached [][]byte) (p *Plan, problem string) {
	// Copy the call, because the client may reuse it before cleanup has finished.
	p = &Plan{router: r, call: NewCall(c.Spec, c.Args, c.Out.Proto), now: now, random: random}
	p.call.ChargeTo(c.Allowance())
	watched, commands, ok := c.commands()
	if !ok {
		return nil, errMalformed
	}
	for _, w := range watched {
		place := p.place(r.Partition(r.Slot(w.Key)))
		place.watched = append(place.watched, w)
		place.addKey(w.Key)
	}
	for _, key := range reached {
		p.place(r.Partition(r.Slot(key))).addKey(key)
	}
	all, apart := &Spread{router: r}, reached == nil
	swaps := c.Spec.Naming && len(commands) == 1 && commands[0].Spec.Scope == Partitions && commands[0].Spec.Apart != nil
	for _, command := range commands {
		for _, k := range command.Spec.KeyArgs(command.Args) {
			key := command.Args[k.Index]
			p.place(r.Partition(r.Slot(key))).addKey(key)
		}
		if !all.add(command.Spec, command.Args, command.Out.Proto) || command.reachesOut() {
			apart = false
		}
	}
	everything := false
	if c.Spec.Naming || c.Spec.Scope == Partitions && c.Spec.Apart == nil {
		if everything, problem = p.addEverything(commands, apart || swaps); problem != "" {
			return nil, problem
		}
	}
	if apart && p.lockUndeclared(commands) {
		everything = true
	}
	p.NeedsLocks = everything
	switch {
	case apart && c.Spec.IsWrite():
		if p.act = all; everything {
			p.look = &Spread{router: r} // the primary needs a lock too
		}
	case apart:
		p.look = all
	case swaps:
		args := commands[0].Args
		p.apart = commands[0].Spec.Apart(r.withEverything(args, r.concerned(commands[0].Spec, args)))
		p.look = p.spread(p.apart.Look)
	case c.Spec.Apart != nil:
		p.apart = c.Spec.Apart(c.Args)
		p.look = p.spread(p.apart.Look)
	default:
		p.gather = true
		p.look = &Spread{router: r}
		for _, place := range p.Places {
			p.look.add(packSpec, append([][]byte{[]byte(packSpec.Name)}, place.keys...), 2)
		}
	}
	return p, ""
}

// commands decomposes a call into its watched keys and individual commands.
func (c *Call) commands() (watched []Watched, commands []*Call, ok bool) {
	if !c.Spec.Naming && c.Spec != execGrowing && c.Spec != execWriting && c.Spec != execReading {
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

func (p *Plan) place(partition uint32) *Place {
	i, there := slices.BinarySearchFunc(p.Places, partition, func(p *Place, n uint32) int { return int(p.Partition) - int(n) })
	if !there {
		p.Places = slices.Insert(p.Places, i, &Place{Partition: partition, seen: map[string]struct{}{}})
	}
	return p.Places[i]
}

// addKey adds a copy of key, because locks may have to be released after the client has disconnected.
func (p *Place) addKey(key []byte) {
	if _, there := p.seen[string(key)]; !there {
		p.seen[string(key)] = struct{}{}
		p.keys = append(p.keys, bytes.Clone(key))
	}
}

// spread splits commands by partition. It panics if one cannot be split.
func (p *Plan) spread(commands [][][]byte) *Spread {
	s := &Spread{router: p.router}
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
	return len(p.Missing)+len(p.Unlisted) > 0 || p.Inquiries.AreOpen()
}

// RunsHere reports whether PlanWrites executes the commands itself, on copies of their keys.
func (p *Plan) RunsHere() bool { return p.gather }

// IsDirect reports whether the primary can commit without being locked first, because the plan has no read phase.
func (p *Plan) IsDirect() bool { return p.look == nil }

// Decider returns the participant that stores the commit record, which is the last one.
func (p *Plan) Decider() *Place { return p.Places[len(p.Places)-1] }

// Lock returns the command that locks a participant's keys.
func (p *Plan) Lock(at *Place, l *Lock) (*Spec, [][]byte) {
	l.Decider = p.Decider().Partition
	return p.step(StepLock, at, l.ID, l.about(), at.watched, p.look.of(at.Partition))
}

// Ask returns the command that reads the versions of a participant's keys. Pass its reply to ValidatedRead.
func (p *Plan) Ask(at *Place) (*Spec, [][]byte) {
	return watchSpec, append([][]byte{[]byte(watchSpec.Name)}, at.keys...)
}

// View returns the command that runs a participant's share of a read-only call, provided that none of its keys has
// changed since ReadVersions. If that holds for every participant, all keys had these values between the last
// ReadVersions and the first ValidatedRead, so no locks are needed. Pass the command's reply to HandleLockReply. ok is
// false if versionsReply is an error.
func (p *Plan) View(at *Place, asked []byte) (spec *Spec, args [][]byte, ok bool) {
	tokens, ok := Tokens(asked, len(at.keys))
	if !ok {
		return nil, nil, false
	}
	watched := slices.Clone(at.watched) // these are the first keys, and their tokens are older
	for i := len(watched); i < len(tokens); i++ {
		watched = append(watched, Watched{Key: at.keys[i], Token: tokens[i]})
	}
	spec, args = p.glance(at, watched)
	return spec, args, true
}

// Glance is like ValidatedRead but ignores concurrent changes. It is used to discover which keys a script needs.
func (p *Plan) Glance(at *Place) (*Spec, [][]byte) { return p.glance(at, nil) }

func (p *Plan) glance(at *Place, watched []Watched) (*Spec, [][]byte) {
	var commands []byte
	if s := p.look.of(at.Partition); s != nil {
		commands = s.commands.commands
	}
	return viewSpec, append([][]byte{[]byte(viewSpec.Name), programOf(watched, commands)}, at.keys...)
}

// step returns the command for one step of the transaction at a participant.
func (p *Plan) step(step Step, at *Place, id, about []byte, watched []Watched, s *share) (*Spec, [][]byte) {
	spec := steps[step][0]
	if p.call.Spec.Flags&DenyOOM != 0 && !p.CheckedLater && steps[step][1] != nil {
		spec = steps[step][1]
	}
	var commands []byte
	if s != nil {
		commands = s.commands.commands
	}
	return spec, append([][]byte{[]byte(spec.Name), id, about, programOf(watched, commands)}, at.keys...)
}

// Locked records the reply to a Lock command and reports whether the lock was granted.
func (p *Plan) Locked(at *Place, reply []byte) bool {
	return isExecuted(reply) && p.look.of(at.Partition).take(reply)
}

// isExecuted reports whether reply is the result of an executed program.
func isExecuted(reply []byte) bool {
	n, _, ok := ReplyHeader(reply, '*')
	return ok && n >= 0
}

// HasChanged reports whether reply says that a watched key has changed or that the lock is no longer held.
func HasChanged(reply []byte) bool { return string(reply) == "*-1\r\n" }

// Act computes the write phase once all required locks are held. It returns the participants that have writes.
func (p *Plan) Act() []*Place {
	switch {
	case p.act != nil:
	case p.gather:
		p.runTogether()
	case p.apart != nil:
		r := &Reply{Proto: p.call.Out.Proto}
		p.act = p.spread(p.apart.Act(p.look.replies(), r))
		if len(r.Buf) > 0 {
			if p.answer = r; p.call.Spec.Naming {
				p.answer = &Reply{Proto: r.Proto}
				p.answer.Array(1)
				p.answer.Buf = append(p.answer.Buf, r.Buf...)
			}
		}
	default:
		p.act = &Spread{router: p.router}
		p.answer = p.replyOf(p.look)
	}
	return slices.DeleteFunc(slices.Clone(p.Places), func(at *Place) bool { return p.act.of(at.Partition) == nil })
}

// Decide returns the command that commits the transaction at the primary. It includes the commands for the other
// participants.
func (p *Plan) Decide(id []byte) (*Spec, [][]byte) {
	var others []byte
	for _, at := range p.Places[:len(p.Places)-1] {
		_, args := p.Finish(at, id)
		others = AppendCommand(others, args)
	}
	last := p.Decider()
	if p.IsDirect() {
		return p.step(StepDecide, last, id, others, last.watched, p.act.of(last.Partition))
	}
	return p.step(StepCommit, last, id, others, nil, p.act.of(last.Partition))
}

// Finish returns the command that applies a participant's writes and unlocks its keys.
func (p *Plan) Finish(at *Place, id []byte) (*Spec, [][]byte) {
	return p.step(StepFinish, at, id, nil, nil, p.act.of(at.Partition))
}

// Release returns the command that unlocks a participant's keys without writing.
func (p *Plan) Release(at *Place, id []byte) (*Spec, [][]byte) {
	return p.step(StepFinish, at, id, nil, nil, nil)
}

// Settle returns the command that asks the primary for a transaction's outcome, aborting it if it has not committed.
func Settle(id []byte) (*Spec, [][]byte) { return settleSpec, [][]byte{[]byte(settleSpec.Name), id} }

// Forget returns the command that deletes or compacts commit records. mode is DropRecord or KeepStatus.
func Forget(how []byte, ids [][]byte) (*Spec, [][]byte) {
	return forgetSpec, append([][]byte{[]byte(forgetSpec.Name), how}, ids...)
}

// Release returns the command that unlocks the keys of an aborted transaction.
func Release(id []byte, keys [][]byte) (*Spec, [][]byte) {
	return steps[StepFinish][0], append([][]byte{[]byte(steps[StepFinish][0].Name), id, nil, programOf(nil, nil)}, keys...)
}

// Done records a participant's reply to its writes and reports whether they were executed.
func (p *Plan) Done(at *Place, reply []byte) bool {
	return isExecuted(reply) && p.act.of(at.Partition).take(reply)
}

// IsMissed reports whether the client's reply depends on this participant's reply, rather than only on its success.
func (p *Plan) IsMissed(at *Place) bool {
	s := p.act.of(at.Partition)
	return p.answer == nil && s != nil && slices.ContainsFunc(s.calls, func(c *Call) bool { return c.Spec.Merge != MergeOK })
}

// Reply returns the reply to the client.
func (p *Plan) Reply() []byte {
	if p.answer == nil {
		p.answer = p.replyOf(p.act)
	}
	return p.answer.Buf
}

func (p *Plan) replyOf(s *Spread) *Reply {
	r := &Reply{Proto: p.call.Out.Proto}
	replies := s.replies()
	isExec, size := strings.HasPrefix(p.call.Spec.Name, "ringkv.exec"), 0
	for _, reply := range replies {
		size += len(reply)
	}
	switch {
	case size > longestReply && !p.call.Spec.IsWrite():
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
