package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
)

func newKeysCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys [PATTERN]",
		Short: "List keys, one per line",
		Long: paragraphs(`
List keys, one per line, in no particular order. In PATTERN, * matches any characters and ? matches one, as in the Redis KEYS
command. Listing does not block other clients.

Every key that exists for the entire run is listed once, unless partitions split or merge meanwhile. Keys with unprintable
characters are quoted. To print values too, use "dump".`),
		Example:           "  kvctl keys 'cart:*'\n  kvctl keys | wc -l",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: firstArgOnly(s.prefixNames),
	}
	cmd.RunE = s.withTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		conn, err := s.connectRedis(cmd.Context(), t, "")
		if err != nil {
			return err
		}
		defer conn.Close()
		pattern := "*"
		if len(args) > 0 {
			pattern = args[0]
		}
		if _, err = conn.Do(cmd.Context(), "SELECT", fmt.Sprint(s.databaseOf(cmd))); err == nil {
			err = listKeys(cmd.Context(), conn, pattern, cmd.OutOrStdout())
		}
		if cmd.Context().Err() != nil {
			return errors.New("interrupted: the list may be incomplete")
		}
		return err
	})
	return cmd
}
