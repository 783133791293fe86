package resp

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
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
