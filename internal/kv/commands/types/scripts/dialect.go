package scripts

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// standardSuffix follows the name of the client's command in RINGKV.RUN and RINGKV.LIBRARY, as in "evalsha/5". Without
// it they use lua.Legacy. The dialect belongs to the command, not to the batch or the stored script: a command keeps
// its dialect when it is forwarded, retried or part of a transaction, and a stored script is compiled for each dialect
// that calls it.
const standardSuffix = "/5"

// redis8Suffix takes the place of standardSuffix in a call whose script may also use the commands of formats.Redis8.
const redis8Suffix = "/6"

// documentsSuffix does the same for the commands of formats.Documents.
const documentsSuffix = "/7"

// dialectFor returns the dialect of new commands in a cluster that allows this batch format.
func dialectFor(format int) lua.Dialect {
	if format >= formats.StandardLua {
		return lua.Standard
	}
	return lua.Legacy
}

// withFormatSuffix marks the name of a client's command for a cluster that allows this batch format.
func withFormatSuffix(name string, format int) []byte {
	suffix := ""
	switch {
	case format >= formats.Documents:
		suffix = documentsSuffix
	case format >= formats.Redis8:
		suffix = redis8Suffix
	case format >= formats.StandardLua:
		suffix = standardSuffix
	}
	return append(append(make([]byte, 0, len(name)+len(suffix)), name...), suffix...)
}

// clientCommand returns the name of the client's command and the batch format of its suffix, given the arguments of RINGKV.RUN
// or RINGKV.LIBRARY.
func clientCommand(args [][]byte) (name []byte, callFormat int) {
	if name, marked := bytes.CutSuffix(args[commandAt], []byte(documentsSuffix)); marked {
		return name, formats.Documents
	}
	if name, marked := bytes.CutSuffix(args[commandAt], []byte(redis8Suffix)); marked {
		return name, formats.Redis8
	}
	if name, marked := bytes.CutSuffix(args[commandAt], []byte(standardSuffix)); marked {
		return name, formats.StandardLua
	}
	return args[commandAt], format
}

func dialectOf(args [][]byte) lua.Dialect { return dialectFor(formatOfCall(args)) }

// formatOfCall returns the batch format required by a command that may carry a suffix.
func formatOfCall(args [][]byte) int {
	_, callFormat := clientCommand(args)
	return callFormat
}

// Load returns the command that executes SCRIPT LOAD in a cluster that allows this batch format.
func Load(spec *command.Spec, args [][]byte, format int) (*command.Spec, [][]byte) {
	if dialectFor(format) == lua.Legacy {
		return spec, args
	}
	return loadCommand, append([][]byte{[]byte(loadCommand.Name)}, args[1:]...)
}

// LibraryChange returns the arguments of RINGKV.LIBRARY for a FUNCTION command, in a cluster that allows this batch format.
func LibraryChange(args [][]byte, format int) [][]byte {
	return append([][]byte{withFormatSuffix("function", min(format, formats.StandardLua))}, args[1:]...)
}
