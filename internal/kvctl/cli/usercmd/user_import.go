package usercmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/keycmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/redisconf"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// userImportFlags control which users are imported.
type userImportFlags struct {
	config, dryRun, force bool
	skip                  []string
	tlsFiles              redisimport.TLSFiles
}

func newUserImportCommand(s *session.Session) *cobra.Command {
	f := new(userImportFlags)
	cmd := &cobra.Command{
		Use:   "import FILE|-|redis://HOST:PORT [NAME...]",
		Short: "Import users from an ACL file or a Redis server",
		Long: `
Create or replace the users of an ACL file or a running Redis or Valkey server, or only the named ones. They keep their passwords.
Other users of the cluster are not changed.

All users are applied in one atomic step. If a line is invalid, the command names it and changes nothing.`,
		Example: `  kvctl user import users.acl
  kvctl user import redis://old:6379 --skip default
  kvctl user import --config redis.conf shop reports`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: session.CompleteFiles,
		RunE:              func(cmd *cobra.Command, args []string) error { return f.run(cmd, s, args[0], args[1:]) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.config, "config", false, "the file is a redis.conf: read its users, requirepass and aclfile")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only check the source and list its users")
	flags.BoolVar(&f.force, "force", false, "import even if no user could manage users afterwards, or clients would no longer need a password")
	flags.StringSliceVar(&f.skip, "skip", nil, "skip these users")
	keycmd.AddSourceTLSFlags(cmd, &f.tlsFiles)
	return cmd
}

func (f *userImportFlags) run(cmd *cobra.Command, s *session.Session, from string, names []string) error {
	config, err := keycmd.ReadRedisConfig(cmd, from, f.tlsFiles, f.config && !keycmd.IsServerURL(from))
	if err != nil {
		return fmt.Errorf("%w. Nothing was changed", err)
	}
	out, notes := display.WrapOutput(cmd.OutOrStdout()), display.WrapOutput(cmd.ErrOrStderr())
	for _, warning := range config.Warnings {
		fmt.Fprintln(notes, escape.Text(warning))
	}
	if denials := config.Denials(); len(denials) > 0 {
		fmt.Fprintf(notes, "In place of rename-command, the imported users get the rules %s. Other users keep these commands, and "+
			"administrators keep ACL.\n", strings.Join(denials, " "))
	}
	users, err := f.selectUsers(config, names)
	if err != nil {
		return err
	}
	count, list := units.Plural(len(users), "user"), escape.Text(strings.Join(slices.Sorted(maps.Keys(users)), ", "))
	if f.dryRun {
		fmt.Fprintf(out, "%s found: %s\n", count, list)
		return nil
	}
	if err := replaceUsers(cmd, s, httpapi.UserList{Users: users, Force: f.force}); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s imported: %s\n", count, list)
	if u := config.User(access.DefaultName); users[access.DefaultName] != nil && (u.NeedsPassword() || !u.Enabled()) {
		fmt.Fprintf(notes, "The default user was replaced. From now on, pass --user and --password-file to %s.\n", s.Name())
	}
	return nil
}

// selectUsers returns the rules of the users to import, by name. The rules contain hashes instead of passwords.
func (f *userImportFlags) selectUsers(config *redisconf.Config, names []string) (map[string][]string, error) {
	for _, name := range slices.Concat(names, f.skip) {
		if config.User(name) == nil && (name != access.DefaultName || slices.Contains(names, name)) {
			return nil, fmt.Errorf("the source has no user %q: check the spelling and the letter case", name)
		}
	}
	users := map[string][]string{}
	for _, u := range config.Users {
		if (len(names) == 0 || slices.Contains(names, u.Name())) && !slices.Contains(f.skip, u.Name()) {
			users[u.Name()] = config.WithDenials(u, u.Rules())
		}
	}
	if len(users) == 0 {
		return nil, errors.New("the source has no users to import: pass the file that aclfile names, or the running server")
	}
	return users, nil
}

func replaceUsers(cmd *cobra.Command, s *session.Session, list httpapi.UserList) error {
	body, err := json.Marshal(list)
	if err != nil {
		return err
	}
	if _, err := s.OpenTarget(cmd.Context()); err != nil {
		return err
	}
	err = s.API(0).Write(cmd.Context(), http.MethodPost, "/v1/users", body)
	s.Resolved = nil // the session's own password may have changed
	if refused, ok := errors.AsType[*apiclient.Error](err); ok && !errors.Is(err, target.ErrOutcomeUnknown) {
		switch refused.Code {
		case connect.CodeUnimplemented:
			return errors.New("the node's version cannot import users: upgrade all nodes. Nothing was changed")
		case connect.CodeFailedPrecondition:
			return fmt.Errorf("%w. Nothing was changed; see --skip and --force", err)
		}
	}
	return err
}
