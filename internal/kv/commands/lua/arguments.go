package lua

import "github.com/ringkv/ringkv/internal/kv/commands/lua/vm"

// These helpers convert function arguments as luaL_check* and luaL_opt* do, raising an error for an invalid one.

// argString charges for reading or copying the string once.
func argString(L *vm.Stack, n int) string {
	L.Meter.ChargeString(L.Get(n))
	return argSubject(L, n)
}

// argSubject is argString for a caller that charges for the parts that it uses.
func argSubject(L *vm.Stack, n int) string {
	s, ok := asString(L.Get(n))
	if !ok {
		typeError(L, n, "string")
	}
	return s
}

func argNumber(L *vm.Stack, n int) float64 {
	f, ok := asNumber(L, L.Get(n))
	if !ok {
		typeError(L, n, "number")
	}
	return f
}

func argInteger(L *vm.Stack, n int) int64 { return toInteger(argNumber(L, n)) }

// argInt returns argument n truncated to a 32-bit C int.
func argInt(L *vm.Stack, n int) int { return int(int32(argInteger(L, n))) }

func argTable(L *vm.Stack, n int) *vm.Table {
	t, ok := L.Get(n).Table()
	if !ok {
		typeError(L, n, "table")
	}
	return t
}

func argAny(L *vm.Stack, n int) vm.Value {
	if n > L.Top() {
		argumentError(L, n, "value expected")
	}
	return L.Get(n)
}

func argFunction(L *vm.Stack, n int) *vm.Function {
	f, ok := L.Get(n).Function()
	if !ok {
		typeError(L, n, "function")
	}
	return f
}

func isAbsent(L *vm.Stack, n int) bool { return L.Get(n).IsNil() }

func optionalInteger(L *vm.Stack, n int, fallback int64) int64 {
	if isAbsent(L, n) {
		return fallback
	}
	return argInteger(L, n)
}

func optionalInt(L *vm.Stack, n, fallback int) int {
	if isAbsent(L, n) {
		return fallback
	}
	return argInt(L, n)
}

func optionalString(L *vm.Stack, n int, fallback string) string {
	if isAbsent(L, n) {
		return fallback
	}
	return argString(L, n)
}
