// Package usercmd implements the kvctl commands that manage users and their permissions.
package usercmd

import (
	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
)

// Commands returns the commands that manage users.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newUserCommand(s), newACLCommand(s)}
}
