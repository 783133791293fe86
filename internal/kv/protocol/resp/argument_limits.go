package resp

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// The memory budget bounds the arguments of most commands. These need much more memory or time for each than it accounts for.
const (
	// maxBlockingArgs is for a command that waits for its keys, which all nodes on its way keep track of.
	maxBlockingArgs = 20_000
	// maxNameArgs is for a command that describes commands or settings, by their names or patterns.
	maxNameArgs = 2000
	// maxTrackedPrefixes is for one connection. Each is compared with all others, and with every changed key.
	maxTrackedPrefixes = 10_000
)

// argumentsError returns the error reply for a command with more than maxNameArgs arguments, or "" if it may have them.
func argumentsError(spec *command.Spec, args [][]byte) string {
	switch name := spec.FullName; {
	case name == "command|info", name == "command|docs", name == "config|get":
		return fmt.Sprintf("ERR '%s' takes at most %d arguments: without any names, or with *, it returns everything", name, maxNameArgs)
	case len(args) > maxBlockingArgs && spec.MayBlock(args):
		return fmt.Sprintf("ERR a blocking command takes at most %d arguments: divide the keys among several connections", maxBlockingArgs)
	}
	return ""
}

// compilationError returns the error reply for a script or library that a node of this size could not compile, or "". Every replica
// compiles it, perhaps much later, so only the memory of a full node counts.
func (s *Server) compilationError(spec *command.Spec, args [][]byte) string {
	const shortSource = 64 << 10
	var source []byte
	switch spec.FullName {
	case "eval", "eval_ro":
		source = args[1]
	case "script|load", "function|load":
		source = args[len(args)-1]
	}
	if len(source) <= shortSource || len(source) > lua.MaxSource {
		return ""
	}
	need, room := lua.CompilationBytes(source), s.options.Budget.CapacityWhenFull()
	if need <= room {
		return ""
	}
	return fmt.Sprintf("OOM compiling the script needs about %d MiB of memory, and this node has %d MiB for it: pass data as arguments, "+
		"divide the script, or give the nodes more memory", need>>20, room>>20)
}
