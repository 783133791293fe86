package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/version"
)

// The groups of commands in the help.
const (
	groupData   = "data"
	groupLook   = "look"
	groupChange = "change"
	groupUsers  = "users"
	groupKeep   = "keep"
	groupBackup = "backup"
	groupRun    = "run"
	groupLoad   = "load"
)

// newCommand returns all commands. They work on the cluster of the session.
func newCommand(s *session) *cobra.Command {
	root := newRoot()
	if s.plugin {
		root.Annotations = map[string]string{cobra.CommandDisplayNameAnnotation: s.name()}
		root.Long = `Examine and change the KVClusters of a Kubernetes cluster.

  kubectl kv -n shop status     how the cluster in the namespace shop is
  kubectl kv -n shop doctor     what is wrong with it, and what to do
  kubectl kv -n shop shell      work with it: put apple 123, get apple, help
  kubectl kv -n shop ui         look at it in your browser`
	}
	s.register(root.PersistentFlags())
	root.PersistentPostRun = s.noteUnusedUser
	cobra.CheckErr(root.RegisterFlagCompletionFunc("user", s.userNames))
	addClusterCommands(root, s)
	addGroup(root, groupRun, "Run clusters:",
		newLocalCommand(&s.dir), newCoordinateCommand(s), newPKICommand(), newDemoCommand(), newLoadCommand(s), newShellCommand(s))
	root.AddCommand(newVersionCommand())
	markUsageErrors(root)
	return root
}

// addClusterCommands adds the commands that the shell has too.
func addClusterCommands(root *cobra.Command, s *session) {
	addGroup(root, groupData, "Keys:", newDataCommands(s)...)
	addGroup(root, groupLook, "Look at a cluster:", append(newLookCommands(s), newStatusCommand(s), newTopCommand(s), newWatchCommand(s), newPlanCommand(s), newRingCommand(s), newDoctorCommand(s), newUICommand(s))...)
	addGroup(root, groupChange, "Change a cluster:", s.attended(newChangeCommands(s))...)
	addGroup(root, groupBackup, "Backups:", newBackupCommand(s))
	addGroup(root, groupUsers, "Users:", newUserCommand(s), newACLCommand(s))
	addGroup(root, groupKeep, "Keep a KVCluster in Kubernetes:", newKeepCommands(s)...)
	addGroup(root, groupLoad, "Measure and examine:", newBenchCommand(s), newWALCommand())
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
		Short: "Run, examine and change ringkv clusters",
		Long: `Run, examine and change ringkv clusters, on this machine and in Kubernetes.

New here? Start a cluster, then use it from a second terminal:

  kvctl local             a cluster of three nodes, until Ctrl-C
  kvctl shell             work with it: put apple 123, get apple, help
  kvctl demo              see in a minute what a cluster survives`,
		Version:       version.OfProgram(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
}

func newVersionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of this build",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprintln(cmd.OutOrStdout(), "kvctl", version.OfProgram()) },
	}
}
