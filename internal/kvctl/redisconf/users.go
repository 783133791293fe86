package redisconf

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// userLine declares a user.
type userLine struct {
	line
	// readings are the ways to split the line into words. The first valid one counts.
	readings [][]string
}

// addUsers adds the declared users, and the default user of requirepass. The settings must be complete.
func (c *Config) addUsers(lines []userLine) error {
	for _, l := range lines {
		u, err := l.parse(c.Value("acl-pubsub-default") == "allchannels")
		if err != nil {
			return l.wrap(err)
		}
		if c.User(u.Name()) != nil {
			return l.wrap(fmt.Errorf("user %q is declared twice: merge its lines", u.Name()))
		}
		c.Users = append(c.Users, u)
	}
	password := c.Value("requirepass")
	if password == "" {
		return nil
	}
	if declared := c.User(access.DefaultName); declared != nil {
		if !slices.Contains(declared.Passwords(), hashOf(password)) {
			c.warnf("As in Redis, the rules of the default user replace the password of requirepass.")
		}
		return nil
	}
	if c.Value("aclfile") != "" {
		c.warnf("The default user gets the password of requirepass, although Redis ignores that setting if it has an ACL file.")
	}
	u, err := parseUser([]string{"user", access.DefaultName, "on", ">" + password, "~*", "&*", "+@all"}, false)
	c.Users = append(c.Users, u)
	return err
}

func (l userLine) parse(allChannels bool) (_ *access.User, first error) {
	for _, words := range l.readings {
		u, err := parseUser(words, allChannels)
		if err == nil {
			return u, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// parseUser interprets the words "user NAME RULE...". allChannels is the permission with which users and selectors start.
func parseUser(words []string, allChannels bool) (*access.User, error) {
	if len(words) < 2 || !strings.EqualFold(words[0], "user") {
		return nil, errors.New("expected user NAME RULE..., such as: user shop on >password ~cart:* +@read")
	}
	name := words[1]
	var rules []string
	for _, rule := range slices.Concat([]string{"reset"}, words[2:]) {
		switch {
		case rule == "":
		case rule[0] == '>': // a rule must be UTF-8, but a password need not be
			rules = append(rules, "#"+hashOf(rule[1:]))
		case rule[0] == '<':
			rules = append(rules, "!"+hashOf(rule[1:]))
		case allChannels && rule[0] == '(':
			rules = append(rules, "(allchannels "+rule[1:])
		case allChannels && strings.EqualFold(rule, "reset"):
			rules = append(rules, rule, "allchannels")
		default:
			rules = append(rules, rule)
		}
	}
	users, err := access.Open().Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: name, Rules: rules}}})
	if invalid, ok := errors.AsType[*access.RuleError](err); ok {
		return nil, describeRule(invalid, words)
	}
	if err != nil {
		return nil, err
	}
	return users.User(name), nil
}

// describeRule names an invalid rule, or only its position if it may be a password that lacks its > or contains a space.
func describeRule(e *access.RuleError, words []string) error {
	switch at := slices.Index(words[2:], e.Rule); {
	case slices.Contains(words[2:], "#"):
		return errors.New("# starts a password hash: move the comment to a line of its own")
	case strings.IndexAny(e.Rule, "+-~%&") == 0:
		return fmt.Errorf("correct the rule %q of user %q: %s", e.Rule, words[1], e.Problem)
	case at >= 0:
		return fmt.Errorf("correct rule %d of user %q: %s", at+1, words[1], e.Problem)
	}
	return fmt.Errorf("correct the rules of user %q: %s", words[1], e.Problem)
}

func hashOf(password string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(password))) }
