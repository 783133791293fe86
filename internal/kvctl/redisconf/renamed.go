package redisconf

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Denials returns the ACL rules that deny the commands that rename-command disables or hides, such as -flushall.
func (c *Config) Denials() (rules []string) {
	if i := c.find("rename-command"); i >= 0 {
		for name := range strings.FieldsSeq(strings.ToLower(c.Entries[i].Value)) {
			if _, err := parseUser([]string{"user", "any", "-" + name}, false); err == nil && catalog.Commands.Lookup([]byte(name)) != nil {
				rules = append(rules, "-"+name)
			}
		}
	}
	return rules
}

// WithDenials adds Denials to rules of u, and to each of their selectors. An administrator keeps ACL, so that it can undo them.
func (c *Config) WithDenials(u *access.User, rules []string) []string {
	return deny(rules, slices.DeleteFunc(c.Denials(), func(rule string) bool { return rule == "-acl" && u.MayChangeUsers() }))
}

// WithAllDenials is like WithDenials, for a cluster that has another administrator.
func (c *Config) WithAllDenials(rules []string) []string { return deny(rules, c.Denials()) }

func deny(rules, denials []string) []string {
	rules = slices.Concat(rules, denials)
	for i, rule := range rules {
		if strings.HasPrefix(rule, "(") && len(denials) > 0 {
			rules[i] = strings.TrimSuffix(rule, ")") + " " + strings.Join(denials, " ") + ")"
		}
	}
	return rules
}

// findRenamed sets rename-command, which a server does not report, to the commands that it has but does not know by their names.
func (c *Config) findRenamed(ctx context.Context, conn *respclient.Conn, address string) error {
	names, err := originalCommands(ctx, conn)
	var known *respclient.Reply
	if err == nil {
		known, err = conn.Do(ctx, append([]string{"COMMAND", "INFO"}, names...)...)
	}
	if err == nil && len(known.Elements) != len(names) {
		err = respclient.ErrProtocol
	}
	if err != nil {
		return fmt.Errorf("%s: cannot find the commands that rename-command disables: %w. "+
			"Log in as a user with +acl|cat and +command|info, or pass the redis.conf", address, err)
	}
	for i, name := range names {
		if known.Elements[i].Null {
			c.set(settings.LookupAny("rename-command"), name)
		}
	}
	return nil
}

// originalCommands returns the commands of ringkv that a server had before it renamed any.
func originalCommands(ctx context.Context, conn *respclient.Conn) (names []string, _ error) {
	categories, err := conn.Do(ctx, "ACL", "CAT")
	if err != nil && strings.Contains(err.Error(), "unknown command") {
		return commandsOfOldServer(ctx, conn)
	}
	if err != nil {
		return nil, err
	}
	for _, category := range textsOf(categories) {
		commands, err := conn.Do(ctx, "ACL", "CAT", category)
		if err != nil {
			return nil, err
		}
		names = append(names, textsOf(commands)...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return catalog.Commands.Lookup([]byte(name)) == nil }), nil
}

// commandsOfOldServer is originalCommands for a server before Redis 6, which has no ACL CAT.
func commandsOfOldServer(ctx context.Context, conn *respclient.Conn) (names []string, _ error) {
	info, err := conn.Do(ctx, "INFO", "server")
	if err != nil {
		return nil, err
	}
	_, version, _ := strings.Cut(string(info.Text), "redis_version:")
	for _, spec := range catalog.Commands.All() {
		isOfModule := strings.Contains(spec.Name, ".")
		if spec.Since != "" && spec.Since <= version && !isOfModule { // major and minor versions have one digit
			names = append(names, spec.Name)
		}
	}
	return names, nil
}

func textsOf(reply *respclient.Reply) (texts []string) {
	for _, e := range reply.Elements {
		texts = append(texts, string(e.Text))
	}
	return texts
}
