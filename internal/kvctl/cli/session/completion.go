package session

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/keyscan"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// completionTimeout bounds the cluster requests for one completion.
const completionTimeout = 2 * time.Second

// queryForCompletion runs ask against the cluster without prompting for a password. Errors are ignored and only result
// in fewer candidates.
func (s *Session) queryForCompletion(cmd *cobra.Command, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	if _, err := s.OpenTarget(ctx); err != nil {
		return
	}
	s.noPrompt = true
	defer func() { s.noPrompt = false }()
	_ = ask(ctx) // best effort
}

// FirstArgOnly restricts a completion function to the first argument.
func FirstArgOnly(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, toComplete)
	}
}

// CompleteFiles and CompleteDirs leave the completion of paths to the shell.
var (
	CompleteFiles = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	CompleteDirs  = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
)

// NodeNames completes the names of nodes.
func (s *Session) NodeNames(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		o, err := s.Target.Observe(ctx)
		if err != nil {
			return err
		}
		for i := range o.Nodes {
			names = append(names, o.Nodes[i].Name+"\t"+o.Nodes[i].State())
		}
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// BackupNames completes the names of backups.
func (s *Session) BackupNames(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		status, err := s.Target.Backups().BackupsStatus(ctx)
		if err != nil {
			return err
		}
		for _, b := range status.Backups {
			names = append(names, b.Name+"\t"+cmdline.UTC(b.Taken))
		}
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// UserNames completes the names of users.
func (s *Session) UserNames(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		reply, err := s.ACL(ctx, s.Target, "ACL", "USERS")
		if err != nil {
			return err
		}
		for _, name := range reply.Elements {
			names = append(names, string(name.Text))
		}
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

const maxKeyCompletions = 50

// KeyNames completes existing keys. It scans only briefly, so it may miss matches in a large database.
func (s *Session) KeyNames(cmd *cobra.Command, _ []string, toComplete string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		names = s.findKeys(ctx, s.Target, s.DatabaseOf(cmd), toComplete, maxKeyCompletions)
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// PrefixNames completes key prefixes up to the next colon, slash or dot.
func (s *Session) PrefixNames(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	var keys []string
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		keys = s.findKeys(ctx, s.Target, s.DatabaseOf(cmd), toComplete, maxKeyCompletions*maxKeyCompletions)
		return nil
	})
	return prefixesOf(keys, toComplete), cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// prefixesOf returns the distinct prefixes that extend toComplete to the next separator. keys must be sorted and start
// with toComplete.
func prefixesOf(keys []string, toComplete string) (prefixes []string) {
	for _, key := range keys {
		end := strings.IndexAny(key[len(toComplete):], ":/.")
		if end < 0 {
			continue
		}
		prefix := key[:len(toComplete)+end+1]
		if n := len(prefixes); n == 0 || prefixes[n-1] != prefix {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes[:min(len(prefixes), maxKeyCompletions)]
}

// findKeys returns up to limit sorted keys with the given prefix. It scans for at most scanTimeout and skips keys that
// would need quoting.
func (s *Session) findKeys(ctx context.Context, t target.Target, database int, prefix string, limit int) (keys []string) {
	conn, err := s.ConnectToDatabase(ctx, t, "", database)
	if err != nil {
		return nil
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	for page, err := range keyscan.Pages(ctx, conn, keyscan.PrefixPattern(prefix)) {
		for _, key := range page {
			if escape.Quoted(key) == key && !strings.ContainsAny(key, " \t\"'") {
				keys = append(keys, key)
			}
		}
		if err != nil || len(keys) >= limit { // an error only means fewer keys
			break
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys) // SCAN may return a key twice
	return keys[:min(len(keys), limit)]
}

// scanTimeout bounds the scan in findKeys, not counting the time to connect.
const scanTimeout = 300 * time.Millisecond
