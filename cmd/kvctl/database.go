package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/respclient"
)

// databaseValue is the number of a database on the command line.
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

// String implements pflag.Value. It is 0 unless somebody says otherwise.
func (d *databaseValue) String() string { return strconv.Itoa(int(*d)) }

// Type implements pflag.Value.
func (d *databaseValue) Type() string { return "number" }

const layoutUsage = "database layout of a new cluster: Spread (database 0 is sharded across all nodes; 1 to 15 use one partition each) " +
	"or Whole (database 0 also uses one partition, for applications written for standalone Redis); cannot be changed later"

// databaseFlag gives commands about keys the flag --db. In the shell it is the one that was
// selected there, unless they say otherwise.
func (s *session) databaseFlag(commands ...*cobra.Command) {
	for _, cmd := range commands {
		d := databaseValue(s.database)
		cmd.Flags().Var(&d, "db", fmt.Sprintf("database number, 0 to %d", ring.Databases-1))
		cobra.CheckErr(cmd.RegisterFlagCompletionFunc("db", s.databaseNames))
	}
}

// databaseOf returns what databaseFlag was given.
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

// selectDatabase makes the commands of a new connection be about a database.
func selectDatabase(ctx context.Context, conn *respclient.Conn, database int) error {
	if database == 0 {
		return nil
	}
	_, err := conn.Do(ctx, "SELECT", strconv.Itoa(database))
	return err
}

// selected remembers which database the shell's own connection is about, so that the
// other commands, and the connection after it, are about the same.
func (s *session) selected(words []string) {
	switch {
	case strings.EqualFold(words[0], "RESET"):
		s.database = 0
	case strings.EqualFold(words[0], "SELECT") && len(words) == 2:
		s.database, _ = strconv.Atoi(words[1]) // the server took it
	}
}

// databaseNames completes the databases that have keys.
func (s *session) databaseNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	var names []string
	s.completing(cmd, func(ctx context.Context) error {
		reply, err := s.sendRedis(ctx, s.open, "", completionTime, []string{"INFO", "keyspace"})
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
