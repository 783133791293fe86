package lua

import (
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// position returns the source position at a stack level, such as "user_script:1: ". Level 1 is the caller of the
// running function.
func position(L *vm.Stack, level int) string {
	fn, pc := luaFrameAt(L, level)
	if fn == nil || fn.Prototype.Lines[pc] <= 0 || fn.Prototype.Source == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", fn.Prototype.Source, fn.Prototype.Lines[pc])
}

// fail raises an error attributed to the caller of the running function.
func fail(L *vm.Stack, format string, args ...any) {
	vm.Raise(vm.String(position(L, 1) + fmt.Sprintf(format, args...)))
}

// failReply raises an error as the redis library does, as a table that holds an error reply.
func failReply(text string) {
	vm.Raise(errorTable(text).Value())
}

// errorTable returns the Lua form of an error reply. If text does not start with "-", the error code is ERR.
func errorTable(text string) *vm.Table {
	code, message := "ERR", text
	if rest, coded := strings.CutPrefix(text, "-"); coded {
		before, after, blank := strings.Cut(rest, " ")
		if message = before; blank {
			code, message = before, after
		}
	}
	t := vm.NewTable(0, 1)
	t.SetField("err", vm.String(code+" "+strings.Trim(message, "\r\n")))
	return t
}

// argumentError raises an error about argument n, naming the function as its caller did.
func argumentError(L *vm.Stack, n int, format string, args ...any) {
	kind, name := calledAs(L)
	if kind == "method" {
		if n--; n == 0 {
			fail(L, "calling '%s' on bad self (%s)", name, fmt.Sprintf(format, args...))
		}
	}
	if name == "" {
		name = "?"
	}
	fail(L, "bad argument #%d to '%s' (%s)", n, name, fmt.Sprintf(format, args...))
}

func typeError(L *vm.Stack, n int, expected string) {
	argumentError(L, n, "%s expected, got %s", expected, typeAt(L, n))
}

func typeAt(L *vm.Stack, n int) string {
	if n > L.Top() {
		return "no value"
	}
	return L.Get(n).Type().String()
}
