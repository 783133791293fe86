package usercmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// defaultRules apply to a user added without rules. They suit an application that has the cluster to itself.
var defaultRules = []string{"~*", "&*", "+@all", "-@admin"}

func newUserCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "user",
		Short: "Manage users and their permissions",
		Long: `
Manage users and their permissions. Changes are applied on all nodes before the command returns.

Rules use the syntax of Redis ACL SETUSER: ~cart:* allows keys with the prefix cart:, %R~price:* allows read-only access, and
+@read and -flushall allow and deny commands. Quote the rules, and put -- before a rule that starts with a dash, such as
-flushall.

Setting the first password of the default user enables authentication: from then on, all clients must log in.`,
		Example: `  kvctl user add shop '~cart:*' +@read +@write +@connection -@dangerous
  kvctl user list`,
	}
	cmd.AddCommand(newUserListCommand(s), takeCategoryRules(newUserAddCommand(s)), takeCategoryRules(newUserSetCommand(s)),
		newUserDeleteCommand(s), newUserRotateCommand(s), newUserTokenCommand(s), newUserKickCommand(s), newUserRecoverCommand(s),
		newUserImportCommand(s))
	return cmd
}

// userInfo is one row of the output of user list.
type userInfo struct {
	Name      string `json:"name"`
	Enabled   bool   `json:"enabled"`
	Passwords int    `json:"passwords"`
	Rules     string `json:"rules"`
}

// parseUser parses a line of ACL LIST, dropping the password hashes.
func parseUser(line string) (userInfo, bool) {
	words := strings.Fields(line)
	if len(words) < 3 || words[0] != "user" {
		return userInfo{}, false
	}
	u := userInfo{Name: words[1], Enabled: words[2] == "on"}
	var rules []string
	for _, w := range words[3:] {
		switch {
		case strings.HasPrefix(w, "#"):
			u.Passwords++
		case w != "sanitize-payload" && w != "resetchannels":
			rules = append(rules, w)
		}
	}
	u.Rules = strings.Join(rules, " ")
	return u, true
}

func newUserListCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List users and their rules", Args: cobra.NoArgs}
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		reply, err := s.ACL(cmd.Context(), t, "ACL", "LIST")
		if err != nil {
			return err
		}
		users := []userInfo{}
		for _, line := range reply.Elements {
			if u, ok := parseUser(string(line.Text)); ok {
				users = append(users, u)
			}
		}
		w := display.WrapOutput(cmd.OutOrStdout())
		if done, err := out.WriteStructured(w, users); done {
			return err
		}
		table := new(display.Table)
		table.Add("USER", "STATE", "PASSWORDS", "RULES")
		for _, u := range users {
			state := "on"
			if !u.Enabled {
				state = "off"
			}
			table.Add(escape.Quoted(u.Name), state, strconv.Itoa(u.Passwords), escape.Quoted(u.Rules))
		}
		if err := table.Print(w, display.ColumnsOf(w)); err != nil {
			return err
		}
		if !slices.ContainsFunc(users, func(u userInfo) bool { return u.Passwords > 1 }) {
			return nil
		}
		return printOldLogins(cmd.Context(), s, w, t, "")
	})
	return cmd
}

// rejectPasswordRules returns an error if any rule contains a password or hash.
func rejectPasswordRules(rules []string) error {
	if slices.ContainsFunc(rules, func(r string) bool { return r != "" && strings.ContainsRune("<>#!", rune(r[0])) }) {
		return cmdline.Invalidf(
			"passwords on the command line are visible to other users, so kvctl generates one; to set your own, run ACL SETUSER in kvctl shell")
	}
	return nil
}

// printSecret prints a new secret to standard output and its label to standard error.
func printSecret(cmd *cobra.Command, what, secret string) {
	fmt.Fprintf(cmd.ErrOrStderr(), "%s (shown only once):\n", what)
	fmt.Fprintln(cmd.OutOrStdout(), secret)
}

func newUserAddCommand(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "add NAME [RULE...]",
		Short: "Add a user and print its password",
		Long: `Add a user and print its randomly generated password. Without rules, the user can run all commands except administrative ones: ` +
			strings.Join(defaultRules, " ") + `.

Only the password is written to standard output, so a script can capture it: kvctl user add shop >password`,
		Example: `  kvctl user add shop
  kvctl user add reports '%R~*' +@read +@connection -@admin`,
		Args: cobra.MinimumNArgs(1),
		RunE: s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
			name, rules := args[0], args[1:]
			if err := rejectPasswordRules(rules); err != nil {
				return err
			}
			if len(rules) == 0 {
				rules = defaultRules
			}
			if exists, err := s.ACL(cmd.Context(), t, "ACL", "GETUSER", name); err != nil {
				return err
			} else if !exists.Null {
				return fmt.Errorf("user %s already exists: change its rules with %suser set", escape.Quoted(name), s.Program(cmd))
			}
			password := rand.Text()
			if _, err := s.ACL(cmd.Context(), t,
				slices.Concat([]string{"ACL", "SETUSER", name, "reset", "on", ">" + password}, rules)...); err != nil {
				return err
			}
			warnOfAdminPermissions(cmd.ErrOrStderr(), s.Program(cmd), name, rules)
			printSecret(cmd, "Password for "+escape.Quoted(name), password)
			return nil
		}),
	}
}

func newUserSetCommand(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "set NAME RULE...",
		ValidArgsFunction: session.FirstArgOnly(s.UserNames),
		Short:             "Change a user's rules",
		Long: `
Change a user's rules. Each rule is added to the existing ones. "resetkeys" clears the key patterns, "-@all" revokes all commands,
and "off" disables the user.`,
		Example: `  kvctl user set shop '~stock:*'
  kvctl user set shop off`,
		Args: cobra.MinimumNArgs(2),
		RunE: s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
			if err := rejectPasswordRules(args[1:]); err != nil {
				return err
			}
			_, err := s.ACL(cmd.Context(), t, append([]string{"ACL", "SETUSER"}, args...)...)
			if err == nil {
				warnOfAdminPermissions(cmd.ErrOrStderr(), s.Program(cmd), args[0], args[1:])
			}
			return err
		}),
	}
}

func newUserDeleteCommand(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "delete NAME",
		ValidArgsFunction: session.FirstArgOnly(s.UserNames),
		Short:             "Delete a user and close its connections",
		Args:              cobra.ExactArgs(1),
		RunE: s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
			reply, err := s.ACL(cmd.Context(), t, "ACL", "DELUSER", args[0])
			if err == nil && string(reply.Text) == "0" {
				err = fmt.Errorf("user %s not found", escape.Quoted(args[0]))
			}
			return err
		}),
	}
}

func newUserRotateCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:               "rotate NAME",
		ValidArgsFunction: session.FirstArgOnly(s.UserNames),
		Short:             "Rotate a user's password",
		Long: `
Add a new password for a user and print it. The old password stays valid, so applications can switch one at a time.

"kvctl user list" shows which clients are still connected with an old password. When all have switched, run this command with
--finish. It reads the password to keep from standard input and revokes all others, including tokens. That ends their console
sessions and watches. Open Redis connections are not closed; use "kvctl user kick" for that.

In Kubernetes, the passwords of the default user and of KVUsers are stored in Secrets. For these users, the command updates the
Secret once the nodes accept the new password, and neither prints nor reads a password.`,
		Example: `  kvctl user rotate shop >password
  kvctl user rotate shop --finish <password`,
		Args: cobra.ExactArgs(1),
	}
	finish := cmd.Flags().Bool("finish", false, "revoke all passwords except the one on standard input")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		if done, err := rotateInSecret(s, cmd, t, args[0], *finish); done || err != nil {
			return err
		}
		had, err := passwordsOf(cmd.Context(), s, t, args[0])
		if err != nil {
			return err
		}
		if *finish {
			return finishRotation(s, cmd, t, args[0], had)
		}
		password := rand.Text()
		if _, err := s.ACL(cmd.Context(), t, "ACL", "SETUSER", args[0], ">"+password); err != nil {
			return err
		}
		if stored, ok := t.(*target.Local); ok && args[0] == access.DefaultName {
			if err := stored.SavePassword(password); err != nil {
				return fmt.Errorf("the password was changed, but could not be saved in the cluster's directory: %w", err)
			}
		}
		s.Resolved = nil // the session's own password may have changed
		what := "New password for " + escape.Quoted(args[0]) + ", in addition to the old one"
		if len(had) == 0 {
			what = "First password for " + escape.Quoted(args[0]) + ", which needed none until now"
		}
		printSecret(cmd, what, password)
		return nil
	})
	return cmd
}

// rotateInSecret rotates a password stored in a Kubernetes Secret. It returns false if the user has no such Secret.
func rotateInSecret(s *session.Session, cmd *cobra.Command, t target.Target, name string, finish bool) (done bool, err error) {
	locator, ok := t.(target.Rotator)
	if !ok {
		return false, nil
	}
	password := rand.Text()
	if finish {
		password = ""
	}
	where, err := locator.Rotate(cmd.Context(), name, password, func() error { return awaitPassword(s, cmd, t, name, password) })
	if err != nil || where == "" {
		return false, err
	}
	w := display.WrapOutput(cmd.OutOrStdout())
	if finish {
		if o, err := t.Observe(cmd.Context()); err == nil && session.StaleError(o) != nil {
			return true, fmt.Errorf("the old password is still valid: %w", session.ErrRecorded(session.StaleError(o)))
		}
		fmt.Fprintf(w, "%s now has only the new password. The old one is revoked within a minute\n", where)
		return true, printOldLogins(cmd.Context(), s, w, t, name)
	}
	fmt.Fprintf(w, "%s has a new password, which all responding nodes accept. The old one remains valid.\n", where)
	if o, err := t.Observe(cmd.Context()); err == nil {
		for _, n := range o.Nodes {
			if !n.Up() {
				fmt.Fprintf(w, "%s is not responding. It receives the password when it is back.\n", n.Name)
			}
		}
	}
	fmt.Fprintf(w, "When all applications have reloaded it, run: %suser rotate %s --finish\n", s.Program(cmd), name)
	return true, nil
}

// passwordTimeout is how long the operator may take to send a new password to the nodes. It rereads Secrets every 30 seconds.
const passwordTimeout = 2 * time.Minute

// awaitPassword waits until all running nodes accept a user's new password.
func awaitPassword(s *session.Session, cmd *cobra.Command, t target.Target, name, password string) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), passwordTimeout)
	defer cancel()
	if _, err := passwordsOf(ctx, s, t, name); err != nil {
		return err
	}
	sum, stored := sha256.Sum256([]byte(password)), false
	var stale error
	w := session.Waiter{Target: t, Out: display.WrapOutput(cmd.OutOrStdout()), CancelNote: "the password is unchanged"}
	_, err := w.Until(ctx, func(o *target.Observation) string {
		if !stored {
			stale = session.StaleError(o)
			if stale != nil {
				return ""
			}
			hashes, _ := passwordsOf(ctx, s, t, name) // retried with the next observation
			stored = slices.Contains(hashes, hex.EncodeToString(sum[:]))
			return "waiting for the operator to send the new password to the nodes" + session.OperatorStatus(o)
		}
		revisions := map[uint64]bool{}
		for _, n := range o.Nodes {
			if n.Up() {
				revisions[n.Status.UsersRevision] = true
			}
		}
		if len(revisions) != 1 {
			return "waiting for all nodes to apply the new password"
		}
		return ""
	})
	if stale != nil {
		return fmt.Errorf("the password is unchanged: %w", stale)
	}
	return err
}

// finishRotation revokes all of a user's passwords except the one read from standard input.
func finishRotation(s *session.Session, cmd *cobra.Command, t target.Target, name string, had []string) error {
	text, err := session.ReadInput(cmd)
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(strings.TrimRight(text, "\r\n")))
	keptHash := hex.EncodeToString(sum[:])
	if !slices.Contains(had, keptHash) {
		return fmt.Errorf("standard input does not contain a valid password for %s: nothing was changed", escape.Quoted(name))
	}
	words := []string{"ACL", "SETUSER", name}
	for _, hash := range had {
		if hash != keptHash {
			words = append(words, "!"+hash)
		}
	}
	if _, err := s.ACL(cmd.Context(), t, words...); err != nil {
		return err
	}
	w := display.WrapOutput(cmd.OutOrStdout())
	fmt.Fprintf(w, "%s revoked\n", units.Plural(len(had)-1, "password"))
	return printOldLogins(cmd.Context(), s, w, t, name)
}

// passwordsOf returns the hashes of a user's passwords.
func passwordsOf(ctx context.Context, s *session.Session, t target.Target, name string) (hashes []string, err error) {
	reply, err := s.ACL(ctx, t, "ACL", "GETUSER", name)
	if err != nil {
		return nil, err
	}
	if reply.Null {
		return nil, fmt.Errorf("user %s not found", escape.Quoted(name))
	}
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		if string(reply.Elements[i].Text) == "passwords" {
			for _, hash := range reply.Elements[i+1].Elements {
				hashes = append(hashes, string(hash.Text))
			}
		}
	}
	return hashes, nil
}

func newUserTokenCommand(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "token NAME",
		ValidArgsFunction: session.FirstArgOnly(s.UserNames),
		Short:             "Create a token for HTTP and gRPC clients",
		Long: `
Create and print a token for clients that send "Authorization: Bearer TOKEN". The token is an additional password that identifies
the user and has the user's permissions.`,
		Args: cobra.ExactArgs(1),
		RunE: s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
			if _, err := passwordsOf(cmd.Context(), s, t, args[0]); err != nil {
				return err
			}
			token := access.NewToken(args[0])
			if _, err := s.ACL(cmd.Context(), t, "ACL", "SETUSER", args[0], ">"+token); err != nil {
				return err
			}
			printSecret(cmd, "Token for "+escape.Quoted(args[0]), token)
			return nil
		}),
	}
}

func newUserKickCommand(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:               "kick NAME",
		ValidArgsFunction: session.FirstArgOnly(s.UserNames),
		Short:             "Close a user's connections on all nodes",
		Long:              `End a user's Redis connections, console sessions and watches on all nodes. A valid password still logs in.`,
		Args:              cobra.ExactArgs(1),
		RunE: s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
			o, err := t.Observe(cmd.Context())
			if err != nil {
				return err
			}
			ended := 0
			var failure error
			for i := range o.Nodes { // a node up to 0.5.0 closes only its own connections
				if !o.Nodes[i].Up() {
					fmt.Fprintf(cmd.ErrOrStderr(), "%s is not responding: its connections were not closed\n", o.Nodes[i].Name)
					continue
				}
				reply, err := s.SendRedis(cmd.Context(), t, o.Nodes[i].Name, session.RedisTimeout, []string{"CLIENT", "KILL", "USER", args[0]})
				if err != nil {
					failure = cmp.Or(failure, fmt.Errorf("%s: %w", o.Nodes[i].Name, err))
					continue
				}
				n, _ := strconv.Atoi(string(reply.Text)) // the reply is always an integer
				ended += n
			}
			if failure != nil {
				return failure
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s closed\n", units.Plural(ended, "connection"))
			return nil
		}),
	}
}

func newACLCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "acl dryrun USER COMMAND [ARGUMENT...]",
		Short: "Check whether a user is allowed to run a command",
		Long: `Check whether a user is allowed to run a command, without running it. The exit code is 1 if the command is denied.

Other subcommands are sent to the cluster as the Redis ACL command, for example: kvctl acl whoami`,
		Example: `  kvctl acl dryrun shop SET cart:7 x`,
		Args:    cobra.MinimumNArgs(1),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, started string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 && strings.EqualFold(args[0], "dryrun") {
				return s.UserNames(cmd, args, started)
			}
			return nil, cobra.ShellCompDirectiveNoFileComp
		},
	}
	cmd.Flags().SetInterspersed(false) // later arguments belong to the Redis command
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		reply, err := s.ACL(cmd.Context(), t, append([]string{"ACL"}, args...)...)
		if err != nil {
			return err
		}
		if !strings.EqualFold(args[0], "dryrun") {
			session.PrintReply(cmd.OutOrStdout(), args, reply)
			return nil
		}
		if fmt.Fprintln(cmd.OutOrStdout(), escape.Text(string(reply.Text))); string(reply.Text) != "OK" {
			return cmdline.ErrReported
		}
		return nil
	})
	return cmd
}
