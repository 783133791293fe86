package redisconf

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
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
	denials := slices.DeleteFunc(c.Denials(), func(rule string) bool { return rule == "-acl" && u.MayChangeUsers() })
	rules = slices.Concat(rules, denials)
	for i, rule := range rules {
		if strings.HasPrefix(rule, "(") && len(denials) > 0 {
			rules[i] = strings.TrimSuffix(rule, ")") + " " + strings.Join(denials, " ") + ")"
		}
	}
	return rules
}
