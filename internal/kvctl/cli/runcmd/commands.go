// Package runcmd implements the kvctl commands that run a cluster outside Kubernetes.
package runcmd

import (
	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
)

// Commands returns the commands that run clusters.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newLocalCommand(&s.Dir), newCoordinateCommand(s), newPKICommand(), newDemoCommand()}
}
