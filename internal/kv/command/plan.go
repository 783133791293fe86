package command

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/store"
)

// Plan is how a call is executed whose keys lie in several partitions; see together.go. It is pure:
// the node that leads the transaction carries the commands, and brings the replies. There are four kinds:
//
//   - Commands that each can be taken apart by partition, as SET and MSET in a transaction: the
//     partitions execute them.
//   - The same, if none writes: they are executed when all keys are locked, and that is all.
//     What concerns all keys of partitions locks everything there.
//   - A command that knows how to do it in two steps (Spec.Apart), as LMOVE.
//   - All else: what the keys hold is brought together, the commands run there, and what has changed
//     goes back.
type Plan struct {
	Places []*Place // by rising partition
	router *Router
	call   *Call
	now    int64
	random uint64

	look   *Spread // what is executed when all keys are locked
	apart  *Steps
	gather bool
	act    *Spread // what changes something
	answer *Reply  // nil: that of the commands
	// NeedsLocks: the call concerns whole partitions, so comparing key versions (Ask, View) cannot replace locking.
	NeedsLocks bool
	// CheckedLater: the participants do not refuse the steps for lack of room, because the coordinator checks Growth.
	CheckedLater bool
	// Library, if set, gives a store the scripts that are known: they may run there.
	Library func(*store.Store)
	// Missing are keys that a script has reached and not named: nothing was done, and the call is to be planned
	// again with them.
	Missing [][]byte
	// Unlisted are patterns of names that a command has asked for, of which not all keys were brought together. It
	// is as with Missing: they are to be Listed, and their keys reached.
	Unlisted [][]byte
	// Listed are the patterns whose keys are among those reached.
	Listed map[string]struct{}
	// Inquiries, if set, lets scripts call commands that describe the server. Open ones are as Missing keys.
	Inquiries *Inquiries
	// Messages are what commands have published that ran where the keys were brought together.
	Messages []Message
}

// Place is a partition with some of the keys.
type Place struct {
	Partition uint32
	keys      [][]byte // each once, the watched ones first
	seen      map[string]struct{}
	watched   []Watched
	grown     int64 // bytes that gathered keys have gained
}

// Steps are how a command is executed without bringing together what its keys hold.
type Steps struct {
	// Look are commands that change nothing. They see all keys at the same moment.
	Look [][][]byte
	// Act takes their replies, and returns the commands that do the work; their reply is that of the
	// call, unless r has one. Without commands it has.
	Act func(replies [][]byte, r *Reply) [][][]byte
}

// Refused are the steps of a call whose arguments make no sense.
func Refused(reply []byte) *Steps {
	return &Steps{Act: func(_ [][]byte, r *Reply) [][][]byte {
		r.Buf = append(r.Buf, reply...)
		return nil
	}}
}

// Plan makes the plan for a call whose keys lie in several partitions, or returns the error reply. Now, in
// milliseconds since the Unix epoch, and random are what its commands may need. reached are keys that a script
// needs without naming them, as far as they are known; nil: it needs none.
func (r *Router) Plan(c *Call, now int64, random uint64, reached [][]byte) (p *Plan, problem string) {
	// The client can use its call for another one before all is cleared away.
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
			p.look = &Spread{router: r} // the last partition needs a lock, too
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

// commands returns what a call consists of.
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

// addKey takes a copy: locks may have to be taken back when the client is gone.
func (p *Place) addKey(key []byte) {
	if _, there := p.seen[string(key)]; !there {
		p.seen[string(key)] = struct{}{}
		p.keys = append(p.keys, bytes.Clone(key))
	}
}

// spread takes commands apart that can be.
func (p *Plan) spread(commands [][][]byte) *Spread {
	s := &Spread{router: p.router}
	for _, args := range commands {
		if spec := p.call.Spec.table.Executable(args); spec == nil || !s.add(spec, args, p.call.Out.Proto) {
			panic("command: the steps of " + p.call.Spec.FullName + " cannot be taken apart")
		}
	}
	return s
}

// IsIncomplete tells whether nothing was done, because keys are Missing or Unlisted, or Inquiries are open.
func (p *Plan) IsIncomplete() bool {
	return len(p.Missing)+len(p.Unlisted) > 0 || p.Inquiries.AreOpen()
}

// RunsHere reports whether Act executes the commands itself, on copies of their keys.
func (p *Plan) RunsHere() bool { return p.gather }

// IsDirect tells whether the last partition needs no lock: nothing has to be known before it decides.
func (p *Plan) IsDirect() bool { return p.look == nil }

// Decider is the partition that decides: the last one.
func (p *Plan) Decider() *Place { return p.Places[len(p.Places)-1] }

// Lock makes the command that locks the keys of a place.
func (p *Plan) Lock(at *Place, l *Lock) (*Spec, [][]byte) {
	l.Decider = p.Decider().Partition
	return p.step(StepLock, at, l.ID, l.about(), at.watched, p.look.of(at.Partition))
}

// Ask makes the command that asks what the keys of a place are like; View takes the reply.
func (p *Plan) Ask(at *Place) (*Spec, [][]byte) {
	return watchSpec, append([][]byte{[]byte(watchSpec.Name)}, at.keys...)
}

// View makes the command that looks at a place of a call that only reads, if no key has changed since Ask. If
// none has anywhere, all of them were like that at the moment between the last Ask and the first View, and
// no lock is needed. Locked takes the reply. It returns false if the one to Ask is an error.
func (p *Plan) View(at *Place, asked []byte) (spec *Spec, args [][]byte, ok bool) {
	tokens, ok := Tokens(asked, len(at.keys))
	if !ok {
		return nil, nil, false
	}
	watched := slices.Clone(at.watched) // these come first among the keys, and may not have changed for longer
	for i := len(watched); i < len(tokens); i++ {
		watched = append(watched, Watched{Key: at.keys[i], Token: tokens[i]})
	}
	spec, args = p.glance(at, watched)
	return spec, args, true
}

// Glance is View without a look at what others do: it helps to find out which keys a script needs.
func (p *Plan) Glance(at *Place) (*Spec, [][]byte) { return p.glance(at, nil) }

func (p *Plan) glance(at *Place, watched []Watched) (*Spec, [][]byte) {
	var commands []byte
	if s := p.look.of(at.Partition); s != nil {
		commands = s.commands.commands
	}
	return viewSpec, append([][]byte{[]byte(viewSpec.Name), programOf(watched, commands)}, at.keys...)
}

// step makes a command of a transaction.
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

// Locked takes the reply to Lock. It returns false if that is none of a lock that was given.
func (p *Plan) Locked(at *Place, reply []byte) bool {
	return isExecuted(reply) && p.look.of(at.Partition).take(reply)
}

// isExecuted tells whether a reply is that of a program that was executed.
func isExecuted(reply []byte) bool {
	n, _, ok := ReplyHeader(reply, '*')
	return ok && n >= 0
}

// HasChanged tells whether a reply says that a watched key has changed, or that there is no lock any more.
func HasChanged(reply []byte) bool { return string(reply) == "*-1\r\n" }

// Act finds out what is to be done, when all is locked that has to be. It returns the partitions that do it.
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

// Decide makes the command that decides. It takes what the others are to do.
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

// Finish makes the command by which a partition does its part and unlocks its keys.
func (p *Plan) Finish(at *Place, id []byte) (*Spec, [][]byte) {
	return p.step(StepFinish, at, id, nil, nil, p.act.of(at.Partition))
}

// Release makes the command that unlocks the keys of a place.
func (p *Plan) Release(at *Place, id []byte) (*Spec, [][]byte) {
	return p.step(StepFinish, at, id, nil, nil, nil)
}

// Settle makes the command that ends the time in which a transaction can be decided.
func Settle(id []byte) (*Spec, [][]byte) { return settleSpec, [][]byte{[]byte(settleSpec.Name), id} }

// Forget makes the command that takes notes of transactions away; see DropWord.
func Forget(how []byte, ids [][]byte) (*Spec, [][]byte) {
	return forgetSpec, append([][]byte{[]byte(forgetSpec.Name), how}, ids...)
}

// Release makes the command that unlocks keys of a transaction that was given up.
func Release(id []byte, keys [][]byte) (*Spec, [][]byte) {
	return steps[StepFinish][0], append([][]byte{[]byte(steps[StepFinish][0].Name), id, nil, programOf(nil, nil)}, keys...)
}

// Done takes the reply of a partition that has done its part, and tells whether it is one.
func (p *Plan) Done(at *Place, reply []byte) bool {
	return isExecuted(reply) && p.act.of(at.Partition).take(reply)
}

// IsMissed tells whether the client has to be told what a partition replies. It has not if that follows
// from the fact that it has done its part.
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
