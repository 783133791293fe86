package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/backupcmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/benchcmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/inspectcmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/keycmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/maintenancecmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/runcmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/scalecmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/cli/usercmd"
	"github.com/ringkv/ringkv/internal/version"
)

// Command groups in the help output.
const (
	groupData        = "data"
	groupInspect     = "look"
	groupChange      = "change"
	groupUsers       = "users"
	groupMaintenance = "keep"
	groupUpgrade     = "upgrade"
	groupBackup      = "backup"
	groupRun         = "run"
	groupLoad        = "load"
)

// newCommand returns the root command. Its subcommands operate on the session's cluster.
func newCommand(s *session.Session) *cobra.Command {
	root := newRoot()
	if s.Plugin {
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: s.Name()}
		root.Long = `Inspect and manage the KVClusters in a Kubernetes cluster.

  kubectl kv -n shop status     show the cluster in namespace shop
  kubectl kv -n shop doctor     diagnose problems and suggest fixes
  kubectl kv -n shop shell      open a shell: put apple 123, get apple, help
  kubectl kv -n shop ui         open the web console`
	}
	s.Register(root.PersistentFlags())
	root.PersistentPostRun = s.NoteUnusedUser
	cobra.CheckErr(root.RegisterFlagCompletionFunc("user", s.UserNames))
	addClusterCommands(root, s)
	addGroup(root, groupRun, "Run clusters:", append(runcmd.Commands(s), benchcmd.NewLoadCommand(s), newShellCommand(s))...)
	root.AddCommand(newVersionCommand())
	finalizeCommands(root)
	return root
}

// addClusterCommands adds the commands that are also available in the shell.
func addClusterCommands(root *cobra.Command, s *session.Session) {
	addGroup(root, groupData, "Keys:", keycmd.Commands(s)...)
	addGroup(root, groupInspect, "Inspect a cluster:", inspectcmd.Commands(s)...)
	addGroup(root, groupChange, "Scale a cluster:", s.WithOperatorCheck(scalecmd.Commands(s))...)
	addGroup(root, groupUpgrade, "Upgrades:", maintenancecmd.NewUpgradeCommand(s))
	addGroup(root, groupBackup, "Backups and recovery:", backupcmd.Commands(s)...)
	addGroup(root, groupUsers, "Users:", usercmd.Commands(s)...)
	addGroup(root, groupMaintenance, "Maintenance (Kubernetes only):", maintenancecmd.Commands(s)...)
	addGroup(root, groupLoad, "Benchmarking and debugging:", benchcmd.Commands(s)...)
}

func addGroup(root *cobra.Command, id, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: id, Title: title})
	for _, c := range commands {
		c.GroupID = id
		root.AddCommand(c)
	}
}

func newRoot() *cobra.Command {
	return &cobra.Command{
		Use:   "kvctl",
		Short: "Run, inspect and manage ringkv clusters",
		Long: `Run, inspect and manage ringkv clusters, locally and in Kubernetes.

To get started, run a cluster, then use it from a second terminal:

  kvctl local             run a three-node cluster until Ctrl-C
  kvctl shell             open a shell: put apple 123, get apple, help
  kvctl demo              watch a one-minute demo of scaling and failover`,
		Version:       version.OfProgram(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
}

func newVersionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the kvctl version",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), "kvctl", version.OfProgram()) },
	}
}
