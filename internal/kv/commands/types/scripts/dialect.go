package scripts

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// suffixFormats lists the batch formats that have changed what a script can call or what it gets, newest first. The digit of one follows
// the name of the client's command in RINGKV.RUN and RINGKV.LIBRARY, as in "evalsha/5". Without such a suffix they use lua.Legacy.
//
// The format belongs to the command, not to the batch or the stored script: a command keeps it when it is forwarded, retried or part
// of a transaction, and a stored script is compiled for each dialect that calls it.
var suffixFormats = [...]int{formats.ScriptReplies, formats.Documents, formats.Redis8, formats.StandardLua}

const suffixBytes = len("/5")

// dialectFor returns the dialect of new commands in a cluster that allows this batch format.
func dialectFor(format int) lua.Dialect {
	if format >= formats.StandardLua {
		return lua.Standard
	}
	return lua.Legacy
}

// withFormatSuffix marks the name of a client's command for a cluster that allows this batch format.
func withFormatSuffix(name string, format int) []byte {
	marked := append(make([]byte, 0, len(name)+suffixBytes), name...)
	for _, f := range suffixFormats {
		if format >= f {
			return append(marked, '/', byte('0'+f))
		}
	}
	return marked
}

// clientCommand returns the name of the client's command and the batch format of its suffix, given the arguments of RINGKV.RUN
// or RINGKV.LIBRARY.
func clientCommand(args [][]byte) (name []byte, callFormat int) {
	marked := args[commandAt]
	end := len(marked) - suffixBytes
	if end < 0 || marked[end] != '/' {
		return marked, format
	}
	callFormat = int(marked[end+1] - '0')
	if !slices.Contains(suffixFormats[:], callFormat) {
		return marked, format
	}
	return marked[:end], callFormat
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
	return append([][]byte{withFormatSuffix("function", format)}, args[1:]...)
}
