// Package backupcmd implements the kvctl commands for backups, standbys and recovery.
package backupcmd

import (
	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
)

// Commands returns the commands for backups and recovery.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{
		newBackupCommand(s), newChangesCommand(s), newStandbyCommand(s), newTakeoverCommand(s), newRecoverCommand(s), newResetTimeCommand(s),
	}
}
