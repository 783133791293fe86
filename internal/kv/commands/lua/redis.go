package lua

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	vm "github.com/yuin/gopher-lua"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// The Redis version reported to scripts, whose behavior they can expect. A script can store it, so another value needs a new batch format.
const (
	redisVersion       = "7.2.0"
	redisVersionNumber = 7<<16 | 2<<8
)

func (m *Machine) redisLibrary() []libraryFunc {
	return []libraryFunc{
		{"call", func(L *vm.LState) int { return m.call(L, true) }},
		{"pcall", func(L *vm.LState) int { return m.call(L, false) }},
		{"log", m.log},
		{"setresp", m.setResp},
		{"sha1hex", sha1Hex},
		{"error_reply", errorReply},
		{"status_reply", statusReply},
		{"set_repl", setRepl},
		{"acl_check_cmd", m.aclCheck},
		{"breakpoint", func(L *vm.LState) int {
			L.Push(vm.LFalse) // there is no debugger
			return 1
		}},
		{"debug", func(*vm.LState) int { return 0 }},
		{"replicate_commands", func(L *vm.LState) int {
			L.Push(vm.LTrue)
			return 1
		}},
	}
}

func (m *Machine) constants(redis *vm.LTable) {
	redis.RawSetString("REDIS_VERSION", vm.LString(redisVersion))
	redis.RawSetString("REDIS_VERSION_NUM", vm.LNumber(redisVersionNumber))
	for level, name := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		redis.RawSetString(name, vm.LNumber(level))
	}
	for _, target := range []struct {
		name  string
		flags int
	}{{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}} {
		redis.RawSetString(target.name, vm.LNumber(target.flags))
	}
}

// commandBuffer holds a command's arguments and reply. It is reused between calls.
type commandBuffer struct {
	text  []byte
	args  [][]byte
	reply command.Reply
}

// arguments converts the function's arguments to a command. On failure it returns redis.call's error message.
func (m *Machine) arguments(L *vm.LState) ([][]byte, string) {
	n := L.GetTop()
	if n == 0 {
		return nil, "Please specify at least one argument for this redis lib call"
	}
	size := 0
	for i := 1; i <= n; i++ {
		switch v := L.Get(i).(type) {
		case vm.LString:
			size += len(v)
		case vm.LNumber:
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
		switch v := L.Get(i).(type) {
		case vm.LString:
			text = append(text, v...)
		case vm.LNumber:
			text = command.AppendDouble(text, float64(v)+0) // adding 0 turns -0 into 0
		}
		args = append(args, text[from:len(text):len(text)])
	}
	b.text, b.args = text, args
	return args, ""
}

// call implements redis.call, which raises errors, and redis.pcall, which returns them.
func (m *Machine) call(L *vm.LState, raises bool) int {
	args, problem := m.arguments(L)
	var result vm.LValue
	if problem != "" {
		result = errorTable(L, problem)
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
		L.Error(result, 0)
	}
	L.Push(result)
	return 1
}

// DiscardsReply reports, during Env.Call, whether the script cannot see a reply other than an error, because the call is a statement.
// Logged scripts depend on the result, so it must stay the same for every program.
func (m *Machine) DiscardsReply() bool { return currentFrame(m.caller).field("NRet").Int() == 0 }

func (m *Machine) aclCheck(L *vm.LState) int {
	args, problem := m.arguments(L)
	if problem != "" {
		failReply(L, problem)
	}
	allowed, known := true, true
	if m.env.Allowed != nil {
		allowed, known = m.env.Allowed(args)
	}
	if !known {
		failReply(L, "Invalid command passed to redis.acl_check_cmd()")
	}
	L.Push(vm.LBool(allowed))
	return 1
}

func (m *Machine) log(L *vm.LState) int {
	n := L.GetTop()
	if n < 2 {
		failReply(L, "redis.log() requires two arguments or more.")
	}
	level, ok := asNumber(L.Get(1))
	if !ok {
		failReply(L, "First argument must be a number (log level).")
	}
	if level < 0 || level >= 4 {
		failReply(L, "Invalid debug level.")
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

func (m *Machine) setResp(L *vm.LState) int {
	if L.GetTop() != 1 {
		failReply(L, "redis.setresp() requires one argument.")
	}
	version, _ := asNumber(L.Get(1))
	if version != 2 && version != 3 {
		failReply(L, "RESP version must be 2 or 3.")
	}
	m.respVersion = uint8(version)
	return 0
}

func sha1Hex(L *vm.LState) int {
	if L.GetTop() != 1 {
		failReply(L, "wrong number of arguments")
	}
	text, _ := asString(L.Get(1))
	L.Push(vm.LString(digest(text)))
	return 1
}

func digest(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// singleStringArg returns the only argument of a function, which must be a string. Otherwise it pushes an error table
// and returns false.
func singleStringArg(L *vm.LState) (string, bool) {
	text, ok := L.Get(1).(vm.LString)
	if !ok || L.GetTop() != 1 {
		L.Push(errorTable(L, "wrong number or type of arguments"))
		return "", false
	}
	return string(text), true
}

func errorReply(L *vm.LState) int {
	if text, ok := singleStringArg(L); ok {
		L.Push(errorTable(L, "-"+strings.TrimPrefix(text, "-")))
	}
	return 1
}

func statusReply(L *vm.LState) int {
	if text, ok := singleStringArg(L); ok {
		t := L.CreateTable(0, 1)
		t.RawSetString("ok", vm.LString(text))
		L.Push(t)
	}
	return 1
}

// setRepl validates its argument as Redis does but has no effect, because every replica executes the script.
func setRepl(L *vm.LState) int {
	if L.GetTop() != 1 {
		failReply(L, "redis.set_repl() requires one argument.")
	}
	if flags, _ := asNumber(L.Get(1)); toInteger(flags)&^3 != 0 {
		failReply(L, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}
