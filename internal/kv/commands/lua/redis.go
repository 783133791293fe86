package lua

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// The Redis version reported to scripts, whose behavior they can expect. A script can store it, so another value needs a new batch format.
const (
	redisVersion       = "7.2.0"
	redisVersionNumber = 7<<16 | 2<<8
)

func (m *Machine) redisLibrary() []libraryFunc {
	return []libraryFunc{
		{"call", func(L *vm.Stack) int { return m.call(L, true) }},
		{"pcall", func(L *vm.Stack) int { return m.call(L, false) }},
		{"log", m.log},
		{"setresp", m.setResp},
		{"sha1hex", sha1Hex},
		{"error_reply", errorReply},
		{"status_reply", statusReply},
		{"set_repl", setRepl},
		{"acl_check_cmd", m.aclCheck},
		{"breakpoint", func(L *vm.Stack) int {
			L.Push(vm.False) // there is no debugger
			return 1
		}},
		{"debug", func(*vm.Stack) int { return 0 }},
		{"replicate_commands", func(L *vm.Stack) int {
			L.Push(vm.True)
			return 1
		}},
	}
}

func (m *Machine) constants(redis *vm.Table) {
	redis.SetField("REDIS_VERSION", vm.String(redisVersion))
	redis.SetField("REDIS_VERSION_NUM", vm.Number(redisVersionNumber))
	for level, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		redis.SetField(name, vm.Number(level))
	}
	for _, target := range []struct {
		name  string
		flags int
	}{{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}} {
		redis.SetField(target.name, vm.Number(target.flags))
	}
}

// commandBuffer holds a command's arguments and reply. It is reused between calls.
type commandBuffer struct {
	text  []byte
	args  [][]byte
	reply command.Reply
}

// arguments converts the function's arguments to a command. On failure it returns redis.call's error message.
func (m *Machine) arguments(L *vm.Stack) ([][]byte, string) {
	n := L.Top()
	if n == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	size := 0
	for i := 1; i <= n; i++ {
		text, isText := L.Get(i).Text()
		switch {
		case isText:
			size += len(text)
		case L.Get(i).Type() == vm.TypeNumber:
			size += 32
		default:
			return nil, "Lua redis lib command arguments must be strings or integers"
		}
	}
	m.chargeSteps(L, n)
	m.chargeBytes(L, size)
	b := &m.commands
	if cap(b.text) < size {
		b.text = make([]byte, 0, 2*size)
	}
	text, args := b.text[:0], b.args[:0]
	for i := 1; i <= n; i++ {
		from := len(text)
		if f, ok := L.Get(i).Number(); ok {
			text = command.AppendDouble(text, f+0) // adding 0 turns -0 into 0
		} else {
			text = append(text, argSubject(L, i)...)
		}
		args = append(args, text[from:len(text):len(text)])
	}
	b.text, b.args = text, args
	return args, ""
}

// call implements redis.call, which raises errors, and redis.pcall, which returns them.
func (m *Machine) call(L *vm.Stack, raises bool) int {
	args, problem := m.arguments(L)
	var result vm.Value
	if problem != "" {
		result = errorTable(problem).Value()
	} else {
		reply := &m.commands.reply
		reply.Proto = m.respVersion
		reply.Reset()
		m.caller = L
		steps := m.env.Call(args, reply)
		raises = raises && reply.IsError()
		m.chargeSteps(L, int(steps)+len(reply.Buf)/64)
		r := replyReader{m: m, L: L, rest: reply.Buf}
		result = r.value()
		if cap(reply.Buf)+cap(m.commands.text) > 1<<20 { // do not retain large buffers
			m.commands = commandBuffer{}
		}
	}
	if raises {
		vm.Raise(result)
	}
	L.Push(result)
	return 1
}

// DiscardsReply reports, during Env.Call, whether the script cannot see a reply other than an error, because the call is a statement.
// Logged scripts depend on the result, so it must stay the same for every program.
func (m *Machine) DiscardsReply() bool { return m.caller.Frame(m.caller.Depth()-1).Results == 0 }

func (m *Machine) aclCheck(L *vm.Stack) int {
	args, problem := m.arguments(L)
	if problem != "" {
		failReply(problem)
	}
	allowed, known := true, true
	if m.env.Allowed != nil {
		allowed, known = m.env.Allowed(args)
	}
	if !known {
		failReply("Invalid command passed to redis.acl_check_cmd()")
	}
	L.Push(vm.Bool(allowed))
	return 1
}

func (m *Machine) log(L *vm.Stack) int {
	n := L.Top()
	if n < 2 {
		failReply("redis.log() requires two arguments or more.")
	}
	level, ok := asNumber(L, L.Get(1))
	if !ok {
		failReply("First argument must be a number (log level).")
	}
	if level < 0 || level >= 4 {
		failReply("Invalid debug level.")
	}
	if m.env.Log == nil {
		return 0
	}
	var words []string
	for i := 2; i <= n; i++ {
		if text, ok := asString(L.Get(i)); ok {
			words = append(words, text)
		}
	}
	m.env.Log(int(level), strings.Join(words, " "))
	return 0
}

func (m *Machine) setResp(L *vm.Stack) int {
	if L.Top() != 1 {
		failReply("redis.setresp() requires one argument.")
	}
	version, _ := asNumber(L, L.Get(1))
	if version != 2 && version != 3 {
		failReply("RESP version must be 2 or 3.")
	}
	m.respVersion = uint8(version)
	return 0
}

func sha1Hex(L *vm.Stack) int {
	if L.Top() != 1 {
		failReply("wrong number of arguments")
	}
	text, _ := asString(L.Get(1))
	const bytesPerStep = 32
	L.Meter.Charge(len(text) / bytesPerStep)
	L.Push(vm.String(digest(text)))
	return 1
}

func digest(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// singleStringArg returns the only argument of a function, which must be a string. Otherwise it pushes an error table
// and returns false.
func singleStringArg(L *vm.Stack) (string, bool) {
	L.Meter.ChargeString(L.Get(1))
	text, ok := L.Get(1).Text()
	if !ok || L.Top() != 1 {
		L.Push(errorTable("wrong number or type of arguments").Value())
		return "", false
	}
	return text, true
}

func errorReply(L *vm.Stack) int {
	if text, ok := singleStringArg(L); ok {
		L.Push(errorTable("-" + strings.TrimPrefix(text, "-")).Value())
	}
	return 1
}

func statusReply(L *vm.Stack) int {
	if text, ok := singleStringArg(L); ok {
		t := vm.NewTable(0, 1)
		t.SetField("ok", vm.String(text))
		L.Push(t.Value())
	}
	return 1
}

// setRepl validates its argument as Redis does but has no effect, because every replica executes the script.
func setRepl(L *vm.Stack) int {
	if L.Top() != 1 {
		failReply("redis.set_repl() requires one argument.")
	}
	flags, _ := asNumber(L, L.Get(1))
	if toInteger(flags)&^3 != 0 {
		failReply("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}
