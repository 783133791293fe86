package keycmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/keyscan"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

func newKeysCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys [PATTERN]",
		Short: "List keys, one per line",
		Long: `
List keys, one per line, in no particular order. In PATTERN, * matches any characters and ? matches one, as in the Redis KEYS
command. Listing does not block other clients.

Every key that exists for the entire run is listed once, unless partitions split or merge meanwhile. Keys with unprintable
characters are quoted. To print values too, use "dump".`,
		Example:           "  kvctl keys 'cart:*'\n  kvctl keys | wc -l",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.PrefixNames),
	}
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		conn, err := s.ConnectToDatabase(cmd.Context(), t, "", s.DatabaseOf(cmd))
		if err != nil {
			return err
		}
		defer conn.Close()
		pattern := "*"
		if len(args) > 0 {
			pattern = args[0]
		}
		err = listKeys(cmd.Context(), conn, pattern, cmd.OutOrStdout())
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
	for keys, err := range keyscan.Pages(ctx, conn, pattern) {
		for _, key := range keys {
			if !listed[key] {
				listed[key] = true
				fmt.Fprintln(out, escape.Quoted(key))
			}
		}
		if err = cmp.Or(err, out.Flush()); err != nil {
			return err
		}
	}
	return nil
}
