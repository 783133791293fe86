package command

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
)

// Transaction collects the commands between MULTI and EXEC into one internal command, so that they form a single log
// entry and run atomically under the store's lock:
//
//	RINGKV.EXEC program [key ...]
//
// The keys are the watched keys, in program order, followed by the keys of the commands. They determine routing; if
// they span partitions, the transaction is split (see package twophase). There are no keys if all queued commands have
// invalid arguments. The program is encoded as:
//
//	+---------+-------+-----+------------------+-----+
//	| watched | token | ... | protocol command | ... |
//	+---------+-------+-----+------------------+-----+
//
// The watched count and the tokens are unsigned varints. Each command is encoded as in a batch, preceded by a one-byte
// argument with the protocol version of its reply. A command's effect on the store does not depend on that version.
//
// The reply is an array of the commands' replies. If a watched key has changed, nothing is executed and the reply is a
// null array.
type Transaction struct {
	keys            [][]byte
	seen            map[string]struct{}
	specs           []*Spec
	commands        []byte
	flags           Flags
	nodeCoordinated bool
	inconclusive    bool
	// OneSlot is set if all keys are in one slot, as they are for cluster clients.
	OneSlot bool
	// OnePartition is set if the cluster has only one. A script then hardly ever has to leave it, so a tentative transaction is worth trying.
	OnePartition bool
	// Tentative makes the transaction tentative, whatever its scripts may do. All commands must fit a transaction.
	Tentative bool
}

// Watched is a key that must not have changed when a transaction is executed.
type Watched struct {
	Key []byte
	// Token is the state of the key at the time of WATCH: twice the store's revision, plus one if the key existed.
	Token uint64
}

// Existed reports whether the key existed at the time of WATCH.
func (w Watched) Existed() bool { return w.Token&1 != 0 }

// Tokens decodes the reply to a RINGKV.WATCH of the given number of keys. It returns false if the reply is an error.
func Tokens(reply []byte, keys int) ([]uint64, bool) {
	state, ok := Integers(reply)
	if !ok || len(state) != keys+1 {
		return nil, false
	}
	tokens := make([]uint64, keys)
	for i, found := range state[1:] {
		if tokens[i] = uint64(found); state[0] >= 0 {
			tokens[i] |= uint64(state[0]) << 1
		}
	}
	return tokens, true
}

// FitsTransaction reports whether a command operates only on its keys and can therefore be part of any Transaction.
// Other commands require one that a node coordinates (Spec.NodeCoordinated).
func (s *Spec) FitsTransaction() bool { return s.Scope == Key || s.Scope == Keys }

// AppendToProgram appends the encoding of a command in a program. proto is the protocol version of its reply.
func AppendToProgram(commands []byte, args [][]byte, proto uint8) []byte {
	commands = binary.AppendUvarint(slices.Grow(commands, batch.CommandSize(args)), uint64(len(args)+1))
	return batch.AppendArgs(append(commands, 1, proto), args)
}

// Grow makes room for commands whose batch.CommandSize adds up to size.
func (t *Transaction) Grow(size int) { t.commands = slices.Grow(t.commands, size) }

// Add appends a command, copying its arguments. proto is the protocol version of its reply. The arity must have been
// checked.
func (t *Transaction) Add(spec *Spec, args [][]byte, proto uint8) {
	t.flags |= spec.Flags
	mayLeave := !t.OneSlot && !t.Tentative && spec.AccessesUndeclared != nil && spec.AccessesUndeclared(spec, args)
	// The partition may split before the transaction runs. Unlike SORT, a script then makes it start again.
	isWorthTrying := t.OnePartition && spec.Group == "scripting"
	t.nodeCoordinated = t.nodeCoordinated || !spec.FitsTransaction() || (mayLeave && !isWorthTrying)
	t.inconclusive = t.inconclusive || mayLeave || (!t.OneSlot && spec.IsInconclusive(args))
	t.specs = append(t.specs, spec)
	t.commands = AppendToProgram(t.commands, args, proto)
	for k := range spec.KeySpecs {
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			t.addKey(args[i])
		}
	}
}

func (t *Transaction) addKey(key []byte) {
	if t.hasKey(key) {
		return
	}
	if t.seen != nil {
		t.seen[string(key)] = struct{}{}
	}
	t.keys = append(t.keys, append([]byte(nil), key...))
}

// hasKey reports whether a key has been added. It indexes the keys once they are too many to search.
func (t *Transaction) hasKey(key []byte) bool {
	const fewKeys = 16
	if len(t.keys) < fewKeys {
		return slices.ContainsFunc(t.keys, func(known []byte) bool { return bytes.Equal(known, key) })
	}
	if t.seen == nil {
		t.seen = map[string]struct{}{}
		for _, known := range t.keys {
			t.seen[string(known)] = struct{}{}
		}
	}
	_, ok := t.seen[string(key)]
	return ok
}

// Each calls f for each command in order. It stops and returns false as soon as f does.
func (t *Transaction) Each(f func(spec *Spec, args [][]byte) bool) bool {
	commands := batch.Of(t.commands)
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

// Size returns the encoded size of the commands in bytes.
func (t *Transaction) Size() int { return len(t.commands) }

// Command returns the internal command that executes the transaction if the
// watched keys have not changed. There must be a command or a watched key.
func (t *Transaction) Command(watched []Watched) (*Spec, [][]byte) {
	spec := execReading
	switch {
	case t.nodeCoordinated && t.flags&DenyOOM != 0:
		spec = execCoordinatedGrowing
	case t.nodeCoordinated:
		spec = execCoordinated
	case t.flags&DenyOOM != 0:
		spec = execGrowing
	case t.flags&(Write|MayWrite) != 0:
		spec = execWriting
	}
	if (t.inconclusive || t.Tentative) && !t.nodeCoordinated {
		spec = tentativeSpecs[spec]
	}
	args := make([][]byte, 2, 2+len(watched)+len(t.keys))
	for _, w := range watched {
		args = append(args, w.Key)
	}
	args[0], args[1] = []byte(spec.Name), EncodeProgram(watched, t.commands)
	return spec, append(args, t.keys...)
}

// EncodeProgram encodes a program. The key arguments that follow it must begin with the watched keys.
func EncodeProgram(watched []Watched, commands []byte) []byte {
	program := binary.AppendUvarint(make([]byte, 0, 16*len(watched)+len(commands)+8), uint64(len(watched)))
	for _, w := range watched {
		program = binary.AppendUvarint(program, w.Token)
	}
	return append(program, commands...)
}

// Program is a decoded transaction.
type Program struct {
	watched  [][]byte
	tokens   []byte // uvarints
	count    int    // number of commands
	commands batch.Batch
}

// ParseProgram decodes the arguments produced by Transaction.Command, and returns false if they are malformed. The
// arity must have been checked.
func ParseProgram(args [][]byte) (p Program, ok bool) {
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
	n, err := batch.Count(rest)
	p.count, p.commands = n, batch.Of(rest)
	return p, err == nil
}

// ProgramCommands implements Spec.Program for the arguments produced by Transaction.Command.
func ProgramCommands(args [][]byte) (batch.Batch, bool) {
	p, ok := ParseProgram(args)
	return p.commands, ok
}

// Unchanged reports whether no watched key has changed since WATCH.
func (p Program) Unchanged(c *Context) bool {
	for i, token := range p.eachToken() {
		if c.Store.SetSince(p.watched[i], token>>1) {
			return false
		}
		if token&1 != 0 && !c.Head(p.watched[i]).Exists() {
			return false
		}
	}
	return true
}

// eachToken returns the tokens of the watched keys.
func (p Program) eachToken() iter.Seq2[int, uint64] {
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

// runTransaction implements RINGKV.EXEC program [key ...]. Executable has already validated the nested commands.
func runTransaction(c *Context, args [][]byte, r *Reply) {
	p, ok := ParseProgram(args)
	if !ok {
		r.Error(ErrMalformedTxn)
		return
	}
	if !p.Unchanged(c) {
		r.NullArray()
		return
	}
	p.runWithinLimit(c, args, r)
}

// Run executes the commands, and adds an array with their replies. It stops if they exceed the context's WorkLimit.
func (p Program) Run(c *Context, r *Reply) {
	r.Array(p.count)
	proto, now, counts := r.Proto, c.Now, c.CountsLookups // a program may change these
	for args := range p.commands.All() {
		r.Proto = args[0][0]
		if !c.ExecuteCounted(c.Table.Executable(args[1:]), args[1:], r) {
			break
		}
	}
	r.Proto, c.Now, c.CountsLookups = proto, now, counts
	c.isBorrowing = c.isBorrowing && now != c.batchTime
}

// runWatch implements RINGKV.WATCH key [key ...]. It replies with the store's revision followed by 1 or 0 for each key,
// depending on whether it exists. If the keys span partitions, the merged reply is -1 followed by their tokens.
func runWatch(c *Context, args [][]byte, r *Reply) {
	r.Array(len(args))
	r.Int(int64(c.Store.Revision()))
	for _, key := range args[1:] {
		if c.Head(key).Exists() {
			r.Int(1)
		} else {
			r.Int(0)
		}
	}
}

// The commands that execute a Transaction: for writes that may allocate memory, for other writes, and for reads.
var (
	execGrowing = execSpec("ringkv.exec", Write|DenyOOM)
	execWriting = execSpec("ringkv.execfree", Write)
	execReading = execSpec("ringkv.execread", ReadOnly)
	// These commands never leave the client's node.
	execCoordinated        = coordinatedExecSpec("ringkv.execnames", Write)
	execCoordinatedGrowing = coordinatedExecSpec("ringkv.execnamesmore", Write|DenyOOM)
)

func execSpec(name string, flags Flags) *Spec {
	return &Spec{
		Name: name, Arity: -2,
		Flags: flags | Internal, Scope: Key, KeySpecs: []KeySpec{{Flags: KeyRW, Begin: 2, Last: -1, Step: 1}},
		Run: runTransaction, Program: ProgramCommands,
	}
}

func coordinatedExecSpec(name string, flags Flags) *Spec {
	s := execSpec(name, flags)
	s.NodeCoordinated, s.Format = true, 4 // the format that introduced cross-partition transactions
	return s
}

// TransactionCommands lists the internal commands that implement MULTI, EXEC and WATCH.
var TransactionCommands = []*Spec{
	execGrowing, execWriting, execReading,
	watchSpec, execCoordinated, execCoordinatedGrowing,
	tentativeSpecs[execGrowing], tentativeSpecs[execWriting], tentativeSpecs[execReading],
}

// isExec reports whether the command is a result of Transaction.Command.
func (s *Spec) isExec() bool { return strings.HasPrefix(s.Name, "ringkv.exec") }

var watchSpec = &Spec{
	Name: "ringkv.watch", Arity: -2,
	Flags: ReadOnly | Internal, Scope: Keys, KeySpecs: AllKeys(1, KeyRO), Merge: MergeTokens,
	Run: runWatch,
	CrossPartitionHooks: CrossPartitionHooks{
		KeysInterdependent: func([][]byte) bool { return true }, // cluster clients watch keys of one slot
	},
}

// Commands decomposes a call into its watched keys and individual commands. They can be completed only with Call.OnComplete.
func (c *Call) Commands() (watched []Watched, commands []*Call, ok bool) {
	if !c.Spec.isExec() {
		return nil, []*Call{{Spec: c.Spec, Args: c.Args, Out: Reply{Proto: c.Out.Proto}}}, true
	}
	program, ok := ParseProgram(c.Args)
	if !ok {
		return nil, nil, false
	}
	for i, token := range program.eachToken() {
		watched = append(watched, Watched{Key: program.watched[i], Token: token})
	}
	calls, commands := make([]Call, program.count), make([]*Call, program.count)
	for i := range calls {
		args, _ := program.commands.Next(nil)
		each := &calls[i]
		if each.Spec = c.Spec.table.Executable(args[1:]); each.Spec == nil {
			return nil, nil, false
		}
		each.Args, each.Out.Proto, commands[i] = args[1:], args[0][0], each
	}
	return watched, commands, true
}

// JoinReplies returns the reply to a call, given the replies to its Commands.
func (c *Call) JoinReplies(replies [][]byte) *Reply {
	r := &Reply{Proto: c.Out.Proto}
	isExec, size := c.Spec.isExec(), 0
	for _, reply := range replies {
		size += len(reply)
	}
	switch {
	case size > MaxEncodedReply && !c.Spec.IsWrite():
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

// rewriteCommands returns a transaction's arguments, with each of its commands replaced by rewrite.
func (s *Spec) rewriteCommands(args [][]byte, rewrite func(*Spec, [][]byte) [][]byte) [][]byte {
	p, ok := ParseProgram(args)
	if !ok {
		return args // it fails when it is executed
	}
	watched := args[1][:len(args[1])-len(p.commands.Remaining())]
	program := append([]byte(nil), watched...)
	for each, more := p.commands.Next(nil); more; each, more = p.commands.Next(each) {
		if len(each) > 1 {
			if spec := s.table.Executable(each[1:]); spec != nil {
				each = append(each[:1], rewrite(spec, each[1:])...)
			}
		}
		program = batch.AppendCommand(program, each)
	}
	return append([][]byte{args[0], program}, args[2:]...)
}
