package lua

import (
	"fmt"
	"regexp"
	"strings"

	vm "github.com/yuin/gopher-lua"
)

// position returns the source position at a stack level, such as "user_script:1: ". Level 1 is the caller of the
// running function.
func position(L *vm.LState, level int) string {
	frame, ok := L.GetStack(level)
	if !ok {
		return ""
	}
	if _, err := L.GetInfo("Sl", frame, nil); err != nil || frame.CurrentLine <= 0 || frame.Source == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d: ", frame.Source, frame.CurrentLine)
}

// fail raises an error attributed to the caller of the running function.
func fail(L *vm.LState, format string, args ...any) {
	L.Error(vm.LString(position(L, 1)+fmt.Sprintf(format, args...)), 0)
}

// failReply raises an error as the redis library does, as a table that holds an error reply.
func failReply(L *vm.LState, text string) {
	L.Error(errorTable(L, text), 0)
}

// errorTable returns the Lua form of an error reply. If text does not start with "-", the error code is ERR.
func errorTable(L *vm.LState, text string) *vm.LTable {
	code, message := "ERR", text
	if rest, coded := strings.CutPrefix(text, "-"); coded {
		before, after, blank := strings.Cut(rest, " ")
		if message = before; blank {
			code, message = before, after
		}
	}
	t := L.CreateTable(0, 1)
	t.RawSetString("err", vm.LString(code+" "+strings.Trim(message, "\r\n")))
	return t
}

// argumentError raises an error about argument n, naming the function as its caller did.
func argumentError(L *vm.LState, n int, format string, args ...any) {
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

func typeError(L *vm.LState, n int, expected string) {
	argumentError(L, n, "%s expected, got %s", expected, typeAt(L, n))
}

func typeAt(L *vm.LState, n int) string {
	if n > L.GetTop() {
		return "no value"
	}
	return L.Get(n).Type().String()
}

// errorValue returns the Lua value of an error from PCall, reworded to match the reference implementation.
func errorValue(err error) vm.LValue {
	problem, ok := err.(*vm.ApiError) //nolint:errorlint // PCall returns nothing else, and wraps nothing
	if !ok {
		return vm.LString(err.Error())
	}
	text, ok := problem.Object.(vm.LString)
	if !ok {
		return problem.Object
	}
	return vm.LString(reworded(string(text)))
}

// rewordings maps errors that gopher-lua raises itself to the reference implementation's messages.
var rewordings = []struct {
	theirs *regexp.Regexp
	lua    string
}{
	{regexp.MustCompile(`cannot perform \w* operation between table and \w+$`), "attempt to perform arithmetic on a table value"},
	{regexp.MustCompile(`cannot perform \w* operation between \w+ and table$`), "attempt to perform arithmetic on a table value"},
	{regexp.MustCompile(`attempt to call a non-function object$`), "attempt to call a table value"},
	{regexp.MustCompile(`attempt to compare table with table$`), "attempt to compare two table values"},
	{regexp.MustCompile(`__unm undefined$`), "attempt to perform arithmetic on a table value"},
	{regexp.MustCompile(`(registry|lua callstack) overflow$`), "stack overflow"},
	{regexp.MustCompile(`too many recursions in [gs]ettable$`), "loop in gettable"},
}

func reworded(text string) string {
	for _, r := range rewordings {
		if at := r.theirs.FindStringIndex(text); at != nil {
			return text[:at[0]] + r.lua
		}
	}
	return text
}

// raisedAt returns the script line that raised err, such as "@user_script:1".
func raisedAt(err error) string {
	problem, ok := err.(*vm.ApiError) //nolint:errorlint // PCall returns nothing else, and wraps nothing
	if !ok {
		return ""
	}
	position, ok := strings.CutPrefix(problem.StackTrace, "at ")
	if !ok {
		return ""
	}
	return position
}
