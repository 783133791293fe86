package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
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

// listKeys prints the keys in the connection's database that match pattern.
func listKeys(ctx context.Context, conn *respclient.Conn, pattern string, to io.Writer) error {
	out, listed := bufio.NewWriter(to), map[string]bool{}
	for cursor := "0"; ; {
		reply, err := conn.Do(ctx, "SCAN", cursor, "MATCH", pattern, "COUNT", "1000")
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		if len(reply.Elements) != 2 {
			return errors.New("the node sent an invalid reply to SCAN")
		}
		for _, k := range reply.Elements[1].Elements {
			if key := string(k.Text); !listed[key] {
				listed[key] = true
				out.WriteString(escape.Quoted(key))
				out.WriteByte('\n')
			}
		}
		cursor = string(reply.Elements[0].Text)
		if err := out.Flush(); err != nil || cursor == "0" {
			return err
		}
	}
}
