package usercmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// disruptiveCommands let a user stop or spy on other users' clients, whatever its key patterns are.
var disruptiveCommands = []string{"CLIENT KILL", "CLIENT PAUSE", "CLIENT LIST", "CONFIG SET", "ACL SETUSER"}

// warnOfAdminPermissions warns if rules allow administrative commands without asking for them by name, as +@connection does.
func warnOfAdminPermissions(w io.Writer, program, name string, rules []string) {
	named := func(rule string) bool {
		return slices.ContainsFunc(rules, func(r string) bool { return strings.EqualFold(r, rule) })
	}
	users, err := access.Open().Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "probe", Rules: rules}}})
	if err != nil || named("+@admin") {
		return // the server accepted the rules, so an error means it is newer than kvctl
	}
	var allowed []string
	for _, command := range disruptiveCommands {
		parent, sub, _ := strings.Cut(command, " ")
		spec := catalog.Commands.Lookup([]byte(parent)).Subcommand([]byte(sub))
		if !named("+"+spec.FullName) && users.User("probe").Check(0, spec, [][]byte{[]byte(parent), []byte(sub)}) == nil {
			allowed = append(allowed, command)
		}
	}
	if len(allowed) > 0 {
		fmt.Fprintf(w, "Warning: %s can run %s, which can disrupt other users. To deny this: %suser set %[1]s -@admin\n",
			escape.Quoted(name), strings.Join(allowed, ", "), program)
	}
}

// takeCategoryRules lets a command take rules such as -@admin, which look like flags, among its arguments.
func takeCategoryRules(cmd *cobra.Command) *cobra.Command {
	var rules []string
	var positions []int // among all arguments; the order of rules matters
	flags := cmd.Flags()
	flags.FuncP("deny-category", "@", "the rule -@CATEGORY", func(category string) error {
		rules, positions = append(rules, "-@"+category), append(positions, flags.NArg()+len(rules))
		return nil
	})
	flags.Lookup("deny-category").Hidden = true
	restore := func(args []string) []string {
		args = slices.Clone(args)
		for i, rule := range rules {
			args = slices.Insert(args, positions[i], rule)
		}
		return args
	}
	check, run := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if slices.Contains(positions, 0) {
			return errors.New("the user name must come first")
		}
		return check(cmd, restore(args))
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, restore(args)) }
	return cmd
}
