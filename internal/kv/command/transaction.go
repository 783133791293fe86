package command

import (
	"encoding/binary"
	"iter"
)

// Transaction is the commands between MULTI and EXEC on their way through the
// cluster as one internal command. So it is one entry of the log, and runs under
// the store's lock with nothing in between:
//
//	RINGKV.EXEC program [key ...]
//
// The keys are the watched ones, in the program's order, and those of the commands;
// by them the transaction is routed. If they lie in several partitions it is taken apart
// (see together.go). There are none if all that was queued are commands whose arguments
// make no sense. The program:
//
//	+---------+-------+-----+------------------+-----+
//	| watched | token | ... | protocol command | ... |
//	+---------+-------+-----+------------------+-----+
//
// watched and the tokens are unsigned varints; each command is written as in a
// batch, with the protocol version of its reply, a byte, as an argument before its
// name. What a command does to the store does not depend on that version.
//
// The reply is an array with that of each command, or a null array when a watched
// key has changed; then nothing is executed.
type Transaction struct {
	keys     [][]byte
	seen     map[string]struct{}
	specs    []*Spec
	commands []byte
	flags    Flags
	naming   bool
	// OneSlot: all keys lie in one slot, as those of cluster clients.
	OneSlot bool
}

// Watched is a key that must not have changed when a transaction is executed.
type Watched struct {
	Key []byte
	// Token is what the key was like when WATCH was executed: the store's
	// revision, times two, plus one if the key was there.
	Token uint64
}

// Tokens returns what RINGKV.WATCH has replied for so many keys, or false if it is an error.
func Tokens(reply []byte, keys int) ([]uint64, bool) {
	state, ok := Integers(reply)
	if !ok || len(state) != keys+1 {
		return nil, false
	}
	tokens := make([]uint64, keys)
	for i, there := range state[1:] {
		if tokens[i] = uint64(there); state[0] >= 0 {
			tokens[i] |= uint64(state[0]) << 1
		}
	}
	return tokens, true
}

// FitsTransaction tells whether a command may be part of any Transaction: one that is about
// its keys and nothing else. Others may be part of one that a node leads (Spec.Naming).
func (s *Spec) FitsTransaction() bool { return s.Scope == Key || s.Scope == Keys }

// Add adds a command whose arity has been checked. The arguments are
// copied. Proto is the protocol version of its reply.
func (t *Transaction) Add(spec *Spec, args [][]byte, proto uint8) {
	t.flags |= spec.Flags
	t.naming = t.naming || !spec.FitsTransaction() || !t.OneSlot && spec.ReachesOut != nil && spec.ReachesOut(spec, args)
	t.specs = append(t.specs, spec)
	t.commands = binary.AppendUvarint(t.commands, uint64(len(args)+1))
	t.commands = append(t.commands, 1, proto)
	t.commands = appendArgs(t.commands, args)
	for k := range spec.KeySpecs {
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			t.addKey(args[i])
		}
	}
}

func (t *Transaction) addKey(key []byte) {
	if _, ok := t.seen[string(key)]; ok {
		return
	}
	if t.seen == nil {
		t.seen = map[string]struct{}{}
	}
	t.seen[string(key)] = struct{}{}
	t.keys = append(t.keys, append([]byte(nil), key...))
}

// Each calls f for each command, in order, until f returns false. It returns false then.
func (t *Transaction) Each(f func(spec *Spec, args [][]byte) bool) bool {
	commands := Batch{rest: t.commands}
	var args [][]byte
	for _, spec := range t.specs {
		args, _ = commands.Next(args)
		if !f(spec, args[1:]) {
			return false
		}
	}
	return true
}

// Len returns the number of commands.
func (t *Transaction) Len() int { return len(t.specs) }

// Size returns the bytes that the commands take.
func (t *Transaction) Size() int { return len(t.commands) }

// Command returns the internal command that executes the transaction if the
// watched keys have not changed. There must be a command or a watched key.
func (t *Transaction) Command(watched []Watched) (*Spec, [][]byte) {
	spec := execReading
	switch {
	case t.naming && t.flags&DenyOOM != 0:
		spec = execNamingGrowing
	case t.naming:
		spec = execNaming
	case t.flags&DenyOOM != 0:
		spec = execGrowing
	case t.flags&(Write|MayWrite) != 0:
		spec = execWriting
	}
	args := make([][]byte, 2, 2+len(watched)+len(t.keys))
	for _, w := range watched {
		args = append(args, w.Key)
	}
	args[0], args[1] = []byte(spec.Name), programOf(watched, t.commands)
	return spec, append(args, t.keys...)
}

// programOf makes a program. The keys that follow it begin with the watched ones.
func programOf(watched []Watched, commands []byte) []byte {
	program := binary.AppendUvarint(make([]byte, 0, 16*len(watched)+len(commands)+8), uint64(len(watched)))
	for _, w := range watched {
		program = binary.AppendUvarint(program, w.Token)
	}
	return append(program, commands...)
}

// program is a decoded transaction.
type program struct {
	watched  [][]byte
	tokens   []byte // uvarints
	count    int    // of commands
	commands Batch
}

// parseProgram takes the command of a transaction apart, whose arity has been
// checked. It returns false for what Command did not make.
func parseProgram(args [][]byte) (p program, ok bool) {
	count, size := binary.Uvarint(args[1])
	if size <= 0 || count > uint64(len(args)-2) {
		return p, false
	}
	p.watched, p.tokens = args[2:2+count], args[1][size:]
	rest := p.tokens
	for range count {
		_, size := binary.Uvarint(rest)
		if size <= 0 {
			return p, false
		}
		rest = rest[size:]
	}
	n, err := countCommands(rest)
	p.count, p.commands = n, Batch{rest: rest}
	return p, err == nil
}

func commandsOf(args [][]byte) (Batch, bool) {
	p, ok := parseProgram(args)
	return p.commands, ok
}

// unchanged tells whether all watched keys are as they were when WATCH was
// executed.
func (p program) unchanged(c *Context) bool {
	for i, token := range p.eachToken() {
		if c.Store.SetSince(p.watched[i], token>>1) {
			return false
		}
		if token&1 != 0 && !c.Item(p.watched[i]).Exists() {
			return false
		}
	}
	return true
}

// eachToken returns the tokens of the watched keys.
func (p program) eachToken() iter.Seq2[int, uint64] {
	return func(yield func(int, uint64) bool) {
		rest := p.tokens
		for i := range p.watched {
			token, size := binary.Uvarint(rest)
			if rest = rest[size:]; !yield(i, token) {
				return
			}
		}
	}
}

// RINGKV.EXEC program [key ...]. What Executable refuses does not come here.
func runTransaction(c *Context, args [][]byte, r *Reply) {
	p, ok := parseProgram(args)
	if !ok {
		r.Error("ERR malformed transaction")
		return
	}
	if !p.unchanged(c) {
		r.NullArray()
		return
	}
	p.run(c, r)
}

// run executes the commands, and adds an array with their replies.
func (p program) run(c *Context, r *Reply) {
	r.Array(p.count)
	proto := r.Proto
	var room [16][]byte
	for args, ok := p.commands.Next(room[:0]); ok; args, ok = p.commands.Next(args) {
		r.Proto = args[0][0]
		c.ExecuteWithin(c.Table.Executable(args[1:]), args[1:], r)
	}
	r.Proto = proto
}

// RINGKV.WATCH key [key ...]: the store's revision, and for each key 1 if it is
// there, else 0. If the keys lie in several partitions it is -1, and their tokens.
func watch(c *Context, args [][]byte, r *Reply) {
	r.Array(len(args))
	r.Int(int64(c.Store.Revision()))
	for _, key := range args[1:] {
		if c.Item(key).Exists() {
			r.Int(1)
		} else {
			r.Int(0)
		}
	}
}

// The commands that execute a Transaction: one that may need memory, one that does not, and one
// that only reads.
var (
	execGrowing = execSpec("ringkv.exec", Write|DenyOOM)
	execWriting = execSpec("ringkv.execfree", Write)
	execReading = execSpec("ringkv.execread", ReadOnly)
	// viewSpec is the last for programs that nodes make, which only leaders execute.
	viewSpec = execSpec("ringkv.view", ReadOnly|Inner)
	// These never leave the node of the client.
	execNaming        = namingSpec("ringkv.execnames", Write)
	execNamingGrowing = namingSpec("ringkv.execnamesmore", Write|DenyOOM)
)

func execSpec(name string, flags Flags) *Spec {
	return &Spec{
		Name: name, Arity: -2,
		Flags: flags | Internal, Scope: Key, KeySpecs: []KeySpec{{Flags: KeyRW, Begin: 2, Last: -1, Step: 1}},
		Run: runTransaction, Program: commandsOf,
	}
}

func namingSpec(name string, flags Flags) *Spec {
	s := execSpec(name, flags)
	s.Naming, s.Format = true, 4 // since when transactions may concern several partitions
	return s
}

// Transactions are the commands of nodes that make transactions possible.
var Transactions = []*Spec{
	execGrowing, execWriting, execReading, viewSpec,
	watchSpec, execNaming, execNamingGrowing,
}

var watchSpec = &Spec{
	Name: "ringkv.watch", Arity: -2,
	Flags: ReadOnly | Internal, Scope: Keys, KeySpecs: AllKeys(1, KeyRO), Merge: MergeTokens,
	Together: func([][]byte) bool { return true }, // cluster clients watch keys of one slot
	Run:      watch,
}
