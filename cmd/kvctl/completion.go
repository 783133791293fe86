package main

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// completionTimeout bounds the cluster requests for one completion.
const completionTimeout = 2 * time.Second

// queryForCompletion runs ask against the cluster without prompting for a password. Errors are ignored and only result
// in fewer candidates.
func (s *session) queryForCompletion(cmd *cobra.Command, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	if _, err := s.target(ctx); err != nil {
		return
	}
	s.noPrompt = true
	defer func() { s.noPrompt = false }()
	_ = ask(ctx) // best effort
}

// firstArgOnly restricts a completion function to the first argument.
func firstArgOnly(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, toComplete string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return complete(cmd, args, toComplete)
	}
}

// completeFiles and completeDirs leave the completion of paths to the shell.
var (
	completeFiles = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	completeDirs  = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
)

// nodeNames completes the names of nodes.
func (s *session) nodeNames(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		o, err := s.open.Observe(ctx)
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

// backupNames completes the names of backups.
func (s *session) backupNames(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		status, err := s.open.Backups().BackupsStatus(ctx)
		if err != nil {
			return err
		}
		for _, b := range status.Backups {
			names = append(names, b.Name+"\t"+utc(b.Taken))
		}
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// userNames completes the names of users.
func (s *session) userNames(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		reply, err := s.acl(ctx, s.open, "ACL", "USERS")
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

// keyNames completes existing keys. It scans only briefly, so it may miss matches in a large database.
func (s *session) keyNames(cmd *cobra.Command, _ []string, toComplete string) (names []string, _ cobra.ShellCompDirective) {
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		names = s.findKeys(ctx, s.open, s.databaseOf(cmd), toComplete, maxKeyCompletions)
		return nil
	})
	return names, cobra.ShellCompDirectiveNoFileComp
}

// prefixNames completes key prefixes up to the next colon, slash or dot.
func (s *session) prefixNames(cmd *cobra.Command, _ []string, toComplete string) ([]string, cobra.ShellCompDirective) {
	var keys []string
	s.queryForCompletion(cmd, func(ctx context.Context) error {
		keys = s.findKeys(ctx, s.open, s.databaseOf(cmd), toComplete, maxKeyCompletions*maxKeyCompletions)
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
