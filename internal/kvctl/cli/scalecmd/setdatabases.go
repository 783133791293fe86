package scalecmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newSetDatabasesCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "setdatabases LAYOUT",
		Short: "Store database 0 in one partition, or spread it over all",
		Long: `
Change the database layout. With Whole, database 0 is stored in a single partition, like databases 1 to 15, so its transactions and
scripts never span partitions. With Spread, it is sharded across all nodes.

Commands in database 0 wait while its keys move, and the nodes need memory for a second copy of them. In Kubernetes, this command
sets spec.databases.`,
		Example:   "  kvctl setdatabases Whole",
		Args:      cobra.ExactArgs(1),
		ValidArgs: []string{ring.Spread.String(), ring.Whole.String()},
	}
	return changeCommand(s, cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		var layout ring.Layout
		if err := layout.Set(args[0]); err != nil {
			return "", cmdline.Invalidf("%q is not a database layout: %w", args[0], err)
		}
		if _, err := layoutOfPrimary(cmd, t); err != nil {
			return "", err
		}
		return fmt.Sprintf("Changing the database layout to %s...", layout), t.SetDatabases(cmd.Context(), layout)
	})
}

// layoutOfPrimary returns the current layout, or an error if the cluster cannot change it because it is not a primary.
func layoutOfPrimary(cmd *cobra.Command, t target.Target) (ring.Layout, error) {
	switch o, current, err := session.ObserveRole(cmd, t); {
	case err != nil:
		return "", err
	case !current.Status.IsConfirmed():
		return "", session.ErrRoleUnknown
	case current.Status.Role == cluster.Superseded:
		return "", errors.New("nothing was changed: another cluster has taken over from this one, so run the command there")
	case current.Status.Role != cluster.Primary:
		return "", errors.New("nothing was changed: a standby has the database layout of its primary, so run the command there")
	case o.Record.Map == nil:
		return ring.Spread, nil
	default:
		return o.Record.Map.Layout(), nil
	}
}
