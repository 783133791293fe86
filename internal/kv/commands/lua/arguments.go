package lua

import vm "github.com/yuin/gopher-lua"

// These helpers convert function arguments as luaL_check* and luaL_opt* do, raising an error for an invalid one.

func argString(L *vm.LState, n int) string {
	s, ok := asString(L.Get(n))
	if !ok {
		typeError(L, n, "string")
	}
	return s
}

func argNumber(L *vm.LState, n int) float64 {
	f, ok := asNumber(L.Get(n))
	if !ok {
		typeError(L, n, "number")
	}
	return f
}

func argInteger(L *vm.LState, n int) int64 { return toInteger(argNumber(L, n)) }

// argInt returns argument n truncated to a 32-bit C int.
func argInt(L *vm.LState, n int) int { return int(int32(argInteger(L, n))) }

func argTable(L *vm.LState, n int) *vm.LTable {
	t, ok := L.Get(n).(*vm.LTable)
	if !ok {
		typeError(L, n, "table")
	}
	return t
}

func argAny(L *vm.LState, n int) vm.LValue {
	if n > L.GetTop() {
		argumentError(L, n, "value expected")
	}
	return L.Get(n)
}

func argFunction(L *vm.LState, n int) *vm.LFunction {
	f, ok := L.Get(n).(*vm.LFunction)
	if !ok {
		typeError(L, n, "function")
	}
	return f
}

func isAbsent(L *vm.LState, n int) bool { return L.Get(n) == vm.LNil }

func optionalInteger(L *vm.LState, n int, fallback int64) int64 {
	if isAbsent(L, n) {
		return fallback
	}
	return argInteger(L, n)
}

func optionalInt(L *vm.LState, n, fallback int) int {
	if isAbsent(L, n) {
		return fallback
	}
	return argInt(L, n)
}

func optionalString(L *vm.LState, n int, fallback string) string {
	if isAbsent(L, n) {
		return fallback
	}
	return argString(L, n)
}
