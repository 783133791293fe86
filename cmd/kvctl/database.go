package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// databaseValue is a flag value for a database number.
type databaseValue int

// Set implements pflag.Value.
func (d *databaseValue) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n >= ring.Databases {
		return fmt.Errorf("must be a database number from 0 to %d", ring.Databases-1)
	}
	*d = databaseValue(n)
	return nil
}

// String implements pflag.Value.
func (d *databaseValue) String() string { return strconv.Itoa(int(*d)) }

// Type implements pflag.Value.
func (d *databaseValue) Type() string { return "number" }

func newSetDatabasesCommand(s *session) *cobra.Command {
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
	return s.changeCommand(cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		var layout ring.Layout
		if err := layout.Set(args[0]); err != nil {
			return "", usageError{fmt.Errorf("%q is not a database layout: %w", args[0], err)}
		}
		if _, err := layoutOfPrimary(cmd, t); err != nil {
			return "", err
		}
		return fmt.Sprintf("Changing the database layout to %s...", layout), t.SetDatabases(cmd.Context(), layout)
	})
}

// layoutOfPrimary returns the current layout, or an error if the cluster cannot change it because it is not a primary.
func layoutOfPrimary(cmd *cobra.Command, t target.Target) (ring.Layout, error) {
	switch o, current, err := observeRole(cmd, t); {
	case err != nil:
		return "", err
	case !current.Status.IsConfirmed():
		return "", errRoleUnknown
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

// databaseFlag adds --db to the commands. In the shell, it defaults to the selected database.
func (s *session) databaseFlag(commands ...*cobra.Command) {
	for _, cmd := range commands {
		d := databaseValue(s.database)
		cmd.Flags().Var(&d, "db", fmt.Sprintf("database number, 0 to %d", ring.Databases-1))
		cobra.CheckErr(cmd.RegisterFlagCompletionFunc("db", s.databaseNames))
	}
}

// databaseOf returns the value of --db, or the session's database if cmd has no such flag.
func (s *session) databaseOf(cmd *cobra.Command) int {
	if f := cmd.Flags().Lookup("db"); f != nil {
		if d, ok := f.Value.(*databaseValue); ok {
			return int(*d)
		}
	}
	return s.database
}

// hasDatabase reports whether a database was chosen, with --db or with SELECT in the shell.
func (s *session) hasDatabase(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("db") || s.database != 0
}

// databaseNames completes the databases that have keys.
func (s *session) databaseNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	var names []string
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		reply, err := s.sendRedis(ctx, s.open, "", completionTimeout, []string{"INFO", "keyspace"})
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(reply.Text)) {
			number, rest, found := strings.Cut(strings.TrimSpace(strings.TrimPrefix(line, "db")), ":keys=")
			if keys, _, _ := strings.Cut(rest, ","); found {
				names = append(names, number+"\tkeys: "+keys)
			}
		}
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}
