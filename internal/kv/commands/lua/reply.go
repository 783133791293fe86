package lua

import (
	"bytes"
	"strconv"

	vm "github.com/yuin/gopher-lua"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// replyReader converts the RESP replies of redis.call to Lua values.
type replyReader struct {
	m    *Machine
	L    *vm.LState
	rest []byte
}

func (r *replyReader) line() string {
	end := max(bytes.IndexByte(r.rest, '\r'), 0)
	line := string(r.rest[:end])
	r.rest = r.rest[min(end+2, len(r.rest)):]
	return line
}

// length reads the length of a bulk string or aggregate. It is -1 for null.
func (r *replyReader) length() int {
	n, err := strconv.Atoi(r.line())
	if err != nil {
		return -1
	}
	return n
}

func (r *replyReader) text(n int) vm.LString {
	r.m.chargeBytes(r.L, n)
	text := vm.LString(r.rest[:n])
	r.rest = r.rest[n+2:]
	return text
}

// value reads one reply. Null becomes false in RESP2 and nil in RESP3.
func (r *replyReader) value() vm.LValue {
	r.m.chargeSteps(r.L, 1)
	if len(r.rest) == 0 {
		return vm.LNil
	}
	kind := r.rest[0]
	r.rest = r.rest[1:]
	switch kind {
	case ':':
		n, _ := strconv.ParseInt(r.line(), 10, 64)
		return vm.LNumber(n)
	case '$':
		if n := r.length(); n >= 0 {
			return r.text(n)
		}
		return vm.LFalse
	case '+':
		return r.named("ok", vm.LString(r.line()))
	case '-':
		t := errorTable(r.L, "-"+r.line())
		t.RawSetString("ignore_error_stats_update", vm.LTrue)
		return t
	case '*', '>':
		return r.list()
	case '%':
		return r.named("map", r.dictionary())
	case '~':
		return r.named("set", r.set())
	case '#':
		return vm.LBool(r.line() == "t")
	case ',':
		f, _ := parseNumber(r.line())
		return r.named("double", vm.LNumber(f))
	case '(':
		return r.named("big_number", vm.LString(r.line()))
	case '=':
		return r.verbatim()
	case '|': // attributes are hidden from scripts
		r.dictionary()
		return r.value()
	}
	r.line()
	return vm.LNil
}

func (r *replyReader) named(name string, v vm.LValue) vm.LValue {
	t := r.L.CreateTable(0, 1)
	t.RawSetString(name, v)
	return t
}

func (r *replyReader) list() vm.LValue {
	n := r.length()
	if n < 0 {
		return vm.LFalse
	}
	t := r.L.CreateTable(min(n, maxArray), 0)
	r.m.beginTable(t)
	defer r.m.endTable()
	for i := 1; i <= n; i++ {
		r.m.store(r.L, t, vm.LNumber(i), r.value())
	}
	return t
}

func (r *replyReader) dictionary() vm.LValue {
	t := r.L.CreateTable(0, 0)
	r.m.beginTable(t)
	defer r.m.endTable()
	for range r.length() {
		key := r.value()
		r.m.store(r.L, t, key, r.value())
	}
	return t
}

func (r *replyReader) set() vm.LValue {
	t := r.L.CreateTable(0, 0)
	r.m.beginTable(t)
	defer r.m.endTable()
	for range r.length() {
		r.m.store(r.L, t, r.value(), vm.LTrue)
	}
	return t
}

func (r *replyReader) verbatim() vm.LValue {
	text := r.text(r.length())
	t := r.L.CreateTable(0, 2)
	t.RawSetString("format", text[:3])
	t.RawSetString("string", text[4:])
	return r.named("verbatim_string", t)
}

const (
	// maxReplyDepth is the nesting limit for tables in a reply.
	maxReplyDepth = 1000
)

// writeReply converts a script's return value to a reply.
func (m *Machine) writeReply(L *vm.LState, v vm.LValue, reply *command.Reply) {
	a := replyWriter{m: m, L: L, reply: reply, counted: len(reply.Buf)}
	a.value(v, 0)
}

type replyWriter struct {
	m       *Machine
	L       *vm.LState
	reply   *command.Reply
	counted int // reply bytes already charged for
}

func (w *replyWriter) value(v vm.LValue, depth int) {
	w.m.chargeSteps(w.L, 1)
	if depth > maxReplyDepth {
		w.reply.Error("ERR reached lua stack limit")
		return
	}
	if written := len(w.reply.Buf) - w.counted; written > 1<<16 { // charge for the output in batches
		w.m.chargeBuffer(w.L, written)
		w.counted = len(w.reply.Buf)
	}
	switch v := v.(type) {
	case vm.LString:
		w.reply.BulkString(string(v))
	case vm.LNumber:
		w.reply.Int(toInteger(float64(v)))
	case vm.LBool:
		switch {
		case w.m.respVersion >= 3:
			w.reply.Bool(bool(v))
		case bool(v):
			w.reply.Int(1)
		default:
			w.reply.Null()
		}
	case *vm.LTable:
		if !w.special(v, depth) {
			w.list(v, depth)
		}
	default:
		w.reply.Null()
	}
}

// special writes t if it represents a reply other than an array, such as {err=...}, and reports whether it did.
func (w *replyWriter) special(t *vm.LTable, depth int) bool {
	if text, ok := asString(t.RawGetString("err")); ok {
		w.reply.Error(text)
		return true
	}
	if text, ok := asString(t.RawGetString("ok")); ok {
		w.reply.Simple(oneLine(text))
		return true
	}
	if f, ok := t.RawGetString("double").(vm.LNumber); ok {
		w.reply.Double(float64(f))
		return true
	}
	if text, ok := asString(t.RawGetString("big_number")); ok {
		if w.reply.Proto < 3 {
			w.reply.BulkString(oneLine(text))
		} else {
			w.reply.Buf = append(append(append(w.reply.Buf, '('), oneLine(text)...), "\r\n"...)
		}
		return true
	}
	if verbatim, ok := t.RawGetString("verbatim_string").(*vm.LTable); ok {
		format, okFormat := asString(verbatim.RawGetString("format"))
		text, okText := asString(verbatim.RawGetString("string"))
		if okFormat && okText {
			w.verbatim(format, text)
			return true
		}
	}
	if entries, ok := t.RawGetString("map").(*vm.LTable); ok {
		w.reply.Map(w.count(entries))
		w.m.each(w.L, entries, func(key, value vm.LValue) {
			w.value(key, depth+1)
			w.value(value, depth+1)
		})
		return true
	}
	if members, ok := t.RawGetString("set").(*vm.LTable); ok {
		w.reply.Set(w.count(members))
		w.m.each(w.L, members, func(key, _ vm.LValue) { w.value(key, depth+1) })
		return true
	}
	return false
}

func oneLine(text string) string {
	b := []byte(text)
	for i, c := range b {
		if c == '\r' || c == '\n' {
			b[i] = ' '
		}
	}
	return string(b)
}

func (w *replyWriter) count(t *vm.LTable) int {
	n := 0
	w.m.each(w.L, t, func(_, _ vm.LValue) { n++ })
	return n
}

// verbatim writes a verbatim string with its three-letter format.
func (w *replyWriter) verbatim(format, text string) {
	if w.reply.Proto < 3 {
		w.reply.BulkString(text)
		return
	}
	format = (format + "   ")[:3]
	b := strconv.AppendInt(append(w.reply.Buf, '='), int64(len(text)+4), 10)
	b = append(append(append(b, "\r\n"...), format...), ':')
	w.reply.Buf = append(append(b, text...), "\r\n"...)
}

// list writes the elements of t up to the first nil as an array.
func (w *replyWriter) list(t *vm.LTable, depth int) {
	n := 0
	for t.RawGet(vm.LNumber(n+1)) != vm.LNil {
		n++
	}
	w.reply.Array(n)
	for i := 1; i <= n; i++ {
		w.value(t.RawGet(vm.LNumber(i)), depth+1)
	}
}

// writeError writes the reply for an error that ended a script, including its source position.
func (m *Machine) writeError(err error, reply *command.Reply, name string) {
	if m.meter.stopped != nil {
		reply.Error(m.meter.stopped.Error())
		return
	}
	var text string
	switch v := errorValue(err).(type) {
	case *vm.LTable:
		text, _ = asString(v.RawGetString("err"))
	default:
		text = "ERR " + m.displayString(v)
	}
	if text == "" {
		text = "ERR unknown error"
	}
	if position := raisedAt(err); position != "" {
		text += " script: " + name + ", on " + position + "."
	}
	reply.Error(text)
}
