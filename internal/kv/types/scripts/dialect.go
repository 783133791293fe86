package scripts

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/lua"
)

// standardSuffix follows the name of the client's command in RINGKV.RUN and RINGKV.LIBRARY, as in "evalsha/5". Without
// it they use lua.Legacy. The dialect belongs to the command, not to the batch or the stored script: a command keeps
// its dialect when it is forwarded, retried or part of a transaction, and a stored script is compiled for each dialect
// that calls it.
const standardSuffix = "/5"

// dialectFor returns the dialect of new commands in a cluster that allows this batch format.
func dialectFor(format int) lua.Dialect {
	if format >= formats.StandardLua {
		return lua.Standard
	}
	return lua.Legacy
}

func withDialectSuffix(name string, d lua.Dialect) []byte {
	if d == lua.Legacy {
		return []byte(name)
	}
	return append(append(make([]byte, 0, len(name)+len(standardSuffix)), name...), standardSuffix...)
}

// clientCommand returns the name of the client's command and the dialect, given the arguments of RINGKV.RUN or
// RINGKV.LIBRARY.
func clientCommand(args [][]byte) (name []byte, d lua.Dialect) {
	name, marked := bytes.CutSuffix(args[commandAt], []byte(standardSuffix))
	if marked {
		return name, lua.Standard
	}
	return name, lua.Legacy
}

func dialectOf(args [][]byte) lua.Dialect {
	_, d := clientCommand(args)
	return d
}

// formatOf returns the batch format that introduced a dialect.
func formatOf(d lua.Dialect) int {
	if d == lua.Legacy {
		return format
	}
	return formats.StandardLua
}

// formatOfDialect returns the batch format required by a command that may carry the dialect suffix.
func formatOfDialect(args [][]byte) int { return formatOf(dialectOf(args)) }

// Load returns the command that executes SCRIPT LOAD in a cluster that allows this batch format.
func Load(spec *command.Spec, args [][]byte, format int) (*command.Spec, [][]byte) {
	if dialectFor(format) == lua.Legacy {
		return spec, args
	}
	return loadCommand, append([][]byte{[]byte(loadCommand.Name)}, args[1:]...)
}

// LibraryChange returns the arguments of RINGKV.LIBRARY for a FUNCTION command, in a cluster that allows this batch format.
func LibraryChange(args [][]byte, format int) [][]byte {
	return append([][]byte{withDialectSuffix("function", dialectFor(format))}, args[1:]...)
}
