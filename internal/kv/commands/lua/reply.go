package lua

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// replyReader converts the RESP replies of redis.call to Lua values.
type replyReader struct {
	m    *Machine
	L    *vm.Stack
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

func (r *replyReader) text(n int) string {
	r.m.chargeBytes(r.L, n)
	text := string(r.rest[:n])
	r.rest = r.rest[n+2:]
	return text
}

// value reads one reply. Null becomes false in RESP2 and nil in RESP3.
func (r *replyReader) value() vm.Value {
	r.m.chargeSteps(r.L, 1)
	if len(r.rest) == 0 {
		return vm.Nil
	}
	kind := r.rest[0]
	r.rest = r.rest[1:]
	switch kind {
	case ':':
		n, _ := strconv.ParseInt(r.line(), 10, 64)
		return vm.Number(n)
	case '$':
		if n := r.length(); n >= 0 {
			return vm.String(r.text(n))
		}
		return vm.False
	case '+':
		return r.named("ok", vm.String(r.line()))
	case '-':
		t := errorTable("-" + r.line())
		t.SetField("ignore_error_stats_update", vm.True)
		return t.Value()
	case '*', '>':
		return r.list()
	case '%':
		return r.named("map", r.dictionary())
	case '~':
		return r.named("set", r.set())
	case '#':
		return vm.Bool(r.line() == "t")
	case ',':
		f, _ := parseNumber(r.line())
		return r.named("double", vm.Number(f))
	case '(':
		return r.named("big_number", vm.String(r.line()))
	case '=':
		return r.verbatim()
	case '|': // attributes are hidden from scripts
		r.dictionary()
		return r.value()
	}
	r.line()
	return vm.Nil
}

func (r *replyReader) named(name string, v vm.Value) vm.Value {
	t := vm.NewTable(0, 1)
	t.SetField(name, v)
	return t.Value()
}

func (r *replyReader) list() vm.Value {
	n := r.length()
	if n < 0 {
		return vm.False
	}
	t := vm.NewTable(min(n, vm.MaxIndex), 0)
	r.m.beginTable(t)
	defer r.m.endTable()
	for i := 1; i <= n; i++ {
		r.m.store(r.L, t, vm.Number(i), r.value())
	}
	return t.Value()
}

func (r *replyReader) dictionary() vm.Value {
	t := vm.NewTable(0, 0)
	r.m.beginTable(t)
	defer r.m.endTable()
	for range r.length() {
		key := r.value()
		r.m.store(r.L, t, key, r.value())
	}
	return t.Value()
}

func (r *replyReader) set() vm.Value {
	t := vm.NewTable(0, 0)
	r.m.beginTable(t)
	defer r.m.endTable()
	for range r.length() {
		r.m.store(r.L, t, r.value(), vm.True)
	}
	return t.Value()
}

func (r *replyReader) verbatim() vm.Value {
	text := r.text(r.length())
	t := vm.NewTable(0, 2)
	t.SetField("format", vm.String(text[:3]))
	t.SetField("string", vm.String(text[4:]))
	return r.named("verbatim_string", t.Value())
}

const (
	// maxReplyDepth is the nesting limit for tables in a reply.
	maxReplyDepth = 1000
)

// writeReply converts a script's return value to a reply.
func (m *Machine) writeReply(L *vm.Stack, v vm.Value, reply *command.Reply) {
	a := replyWriter{m: m, L: L, reply: reply, counted: len(reply.Buf)}
	a.value(v, 0)
}

type replyWriter struct {
	m       *Machine
	L       *vm.Stack
	reply   *command.Reply
	counted int // reply bytes already charged for
}

func (w *replyWriter) value(v vm.Value, depth int) {
	w.m.chargeSteps(w.L, 1)
	if depth > maxReplyDepth {
		w.reply.Error("ERR reached lua stack limit")
		return
	}
	if written := len(w.reply.Buf) - w.counted; written > 1<<16 { // charge for the output in batches
		w.m.chargeBuffer(w.L, written)
		w.counted = len(w.reply.Buf)
	}
	switch v.Type() {
	case vm.TypeString:
		text, _ := v.Text()
		w.reply.BulkString(text)
	case vm.TypeNumber:
		f, _ := v.Number()
		w.reply.Int(toInteger(f))
	case vm.TypeBoolean:
		switch {
		case w.m.respVersion >= 3:
			w.reply.Bool(v.IsTrue())
		case v.IsTrue():
			w.reply.Int(1)
		default:
			w.reply.Null()
		}
	case vm.TypeTable:
		t, _ := v.Table()
		if !w.special(t, depth) {
			w.list(t, depth)
		}
	default:
		w.reply.Null()
	}
}

// special writes t if it represents a reply other than an array, such as {err=...}, and reports whether it did.
func (w *replyWriter) special(t *vm.Table, depth int) bool {
	if text, ok := asString(t.Field("err")); ok {
		w.reply.Error(text)
		return true
	}
	if text, ok := asString(t.Field("ok")); ok {
		w.reply.Simple(oneLine(text))
		return true
	}
	if f, ok := t.Field("double").Number(); ok {
		w.reply.Double(f)
		return true
	}
	if text, ok := asString(t.Field("big_number")); ok {
		if w.reply.Proto < 3 {
			w.reply.BulkString(oneLine(text))
		} else {
			w.reply.Buf = append(append(append(w.reply.Buf, '('), oneLine(text)...), "\r\n"...)
		}
		return true
	}
	if verbatim, ok := t.Field("verbatim_string").Table(); ok {
		format, okFormat := asString(verbatim.Field("format"))
		text, okText := asString(verbatim.Field("string"))
		if okFormat && okText {
			w.verbatim(format, text)
			return true
		}
	}
	if entries, ok := t.Field("map").Table(); ok {
		w.reply.Map(w.count(entries))
		w.m.each(w.L, entries, func(key, value vm.Value) {
			w.value(key, depth+1)
			w.value(value, depth+1)
		})
		return true
	}
	if members, ok := t.Field("set").Table(); ok {
		w.reply.Set(w.count(members))
		w.m.each(w.L, members, func(key, _ vm.Value) { w.value(key, depth+1) })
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

func (w *replyWriter) count(t *vm.Table) int {
	n := 0
	w.m.each(w.L, t, func(_, _ vm.Value) { n++ })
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
func (w *replyWriter) list(t *vm.Table, depth int) {
	n := 0
	for !t.Get(vm.Number(n + 1)).IsNil() {
		n++
	}
	w.reply.Array(n)
	for i := 1; i <= n; i++ {
		w.value(t.Get(vm.Number(i)), depth+1)
	}
}

// writeError writes the reply for an error that ended a script, including its source position.
func (m *Machine) writeError(err *failure, reply *command.Reply, name string) {
	if m.meter.stopped != nil {
		reply.Error(m.meter.stopped.Error())
		return
	}
	var text string
	if t, ok := err.value.Table(); ok {
		text, _ = asString(t.Field("err"))
	} else {
		text = "ERR " + m.displayString(err.value)
	}
	if text == "" {
		text = "ERR unknown error"
	}
	if err.line != "" {
		text += " script: " + name + ", on " + err.line + "."
	}
	reply.Error(text)
}
