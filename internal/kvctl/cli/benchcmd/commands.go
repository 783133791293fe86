// Package benchcmd implements the kvctl commands that generate load and examine write-ahead logs.
package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
)

// Commands returns the commands for benchmarking and debugging.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newBenchCommand(s), newWALCommand()}
}
