package session

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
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

// DatabaseFlag adds --db to the commands. In the shell, it defaults to the selected database.
func (s *Session) DatabaseFlag(commands ...*cobra.Command) {
	for _, cmd := range commands {
		d := databaseValue(s.Database)
		cmd.Flags().Var(&d, "db", fmt.Sprintf("database number, 0 to %d", ring.Databases-1))
		cobra.CheckErr(cmd.RegisterFlagCompletionFunc("db", s.databaseNames))
	}
}

// DatabaseOf returns the value of --db, or the session's database if cmd has no such flag.
func (s *Session) DatabaseOf(cmd *cobra.Command) int {
	if f := cmd.Flags().Lookup("db"); f != nil {
		if d, ok := f.Value.(*databaseValue); ok {
			return int(*d)
		}
	}
	return s.Database
}

// HasDatabase reports whether a database was chosen, with --db or with SELECT in the shell.
func (s *Session) HasDatabase(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("db") || s.Database != 0
}

// databaseNames completes the databases that have keys.
func (s *Session) databaseNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	var names []string
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		reply, err := s.SendRedis(ctx, s.Target, "", completionTimeout, []string{"INFO", "keyspace"})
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
