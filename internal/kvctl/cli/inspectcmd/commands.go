// Package inspectcmd implements the kvctl commands that show the state of a cluster, and change nothing.
package inspectcmd

import (
	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
)

// Commands returns the commands that inspect a cluster.
func Commands(s *session.Session) []*cobra.Command {
	return append(newShowCommands(s),
		newStatusCommand(s), newTopCommand(s), newWatchCommand(s), newPlanCommand(s), newRingCommand(s), newDoctorCommand(s), newUICommand(s))
}
