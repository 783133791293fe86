package access

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// RuleError describes an invalid rule. Passwords in Rule are redacted.
type RuleError struct{ Rule, Problem string }

// Error implements error.
func (e *RuleError) Error() string {
	return "Error in ACL SETUSER modifier '" + e.Rule + "': " + e.Problem
}

// Unwrap returns cluster.ErrInvalid.
func (e *RuleError) Unwrap() error { return cluster.ErrInvalid }

// The values of RuleError.Problem.
const (
	problemSyntax      = "Syntax error"
	problemUnknown     = "Unknown command or category name in ACL"
	problemHash        = "a password hash after # or ! must be a SHA-256 digest of 64 lowercase hexadecimal digits"
	problemNoSuch      = "the user has no such password"
	problemEmpty       = "a password must not be empty"
	problemAllKeys     = "~* already allows all keys, so another pattern has no effect: use resetkeys first"
	problemAllChannels = "&* already allows all channels, so another pattern has no effect: use resetchannels first"
	problemFirstArg    = "a rule can name a command or a subcommand, but not its arguments"
	problemDatabase    = "The provided database ID is out of range"
	problemText        = "a rule must be valid UTF-8; use ? in a pattern to match any byte"
)

// RedactRules returns a copy of rules with passwords and their hashes redacted, for display and logging.
func RedactRules(rules []string) []string {
	out := slices.Clone(rules)
	for i, r := range out {
		if isPassword(r) {
			out[i] = r[:1] + "(redacted)"
		}
	}
	return out
}

func isPassword(rule string) bool { return rule != "" && strings.IndexByte("><#!", rule[0]) >= 0 }

// ParsePermissions splits and validates a list of permission rules, such as "~cart:* +@read (%R~price:* +get)". It rejects
// password rules, on, off and reset, for callers that configure those separately. Errors wrap cluster.ErrInvalid.
func ParsePermissions(text string) ([]string, error) {
	rules := strings.Fields(text)
	for _, r := range rules {
		word := strings.ToLower(r)
		if isPassword(r) || slices.Contains([]string{"on", "off", "nopass", "resetpass", "reset"}, word) {
			return nil, &RuleError{RedactRules([]string{r})[0], "only command, key, channel and database permissions are allowed here"}
		}
	}
	return rules, newUser("").applyRules(rules, false)
}

// applyRules applies rules in order. If fromDocument is set, unknown command names are preserved, because a newer version
// may have written them. After an error the user must be discarded.
func (u *User) applyRules(rules []string, fromDocument bool) error {
	if !fromDocument && countWords(rules) > maxRuleWords {
		return errTooManyRules
	}
	rules, err := joinParentheses(rules)
	if err != nil {
		return err
	}
	for _, r := range rules {
		problem := problemText
		if utf8.ValidString(r) {
			problem = u.apply(r, fromDocument)
		}
		if problem != "" {
			return &RuleError{RedactRules([]string{r})[0], problem}
		}
	}
	count := 0
	for i := range u.selectors {
		s := &u.selectors[i]
		s.resolve()
		count += 1 + len(s.patterns) + len(s.channels) + len(s.commands)
	}
	switch {
	case len(u.passwords) > MaxPasswords:
		return invalidf("a user can have at most %d passwords: remove old ones with < or !", MaxPasswords)
	case count > maxRules:
		return errTooManyRules
	}
	u.unrestricted = slices.ContainsFunc(u.selectors, func(s selector) bool { return s.allowsAll() })
	u.hasDatabaseRules = slices.ContainsFunc(u.selectors, func(s selector) bool { return s.databases.rule != "" })
	return nil
}

var errTooManyRules = invalidf("a user can have at most %d rules: use patterns and categories", maxRules)

// maxRuleWords limits one change, because each of its rules is compared with the earlier ones. It leaves room for rules that are repeated.
const maxRuleWords = 16 * maxRules

// countWords counts rules, including those within a selector.
func countWords(rules []string) (count int) {
	for _, r := range rules {
		for range strings.FieldsSeq(r) {
			count++
		}
	}
	return count
}

// joinParentheses joins each selector that spans several arguments into one rule.
func joinParentheses(rules []string) ([]string, error) {
	var out []string
	for len(rules) > 0 {
		last := 0
		if strings.HasPrefix(rules[0], "(") {
			last = slices.IndexFunc(rules, func(r string) bool { return strings.HasSuffix(r, ")") })
		}
		if last < 0 {
			return nil, &RuleError{strings.Join(rules, " "), "the parenthesis is not closed"}
		}
		out = append(out, strings.Join(rules[:last+1], " "))
		rules = rules[last+1:]
	}
	return out, nil
}

// apply applies one rule. It returns a description of the problem if the rule is invalid, or "".
func (u *User) apply(rule string, fromDocument bool) string {
	switch strings.ToLower(rule) {
	case "on":
		u.enabled = true
	case "off":
		u.enabled = false
	case "nopass":
		u.noPassword, u.passwords = true, nil
	case "resetpass":
		u.noPassword, u.passwords = false, nil
	case "sanitize-payload":
		u.skipSanitize = false
	case "skip-sanitize-payload":
		u.skipSanitize = true
	case "clearselectors":
		u.selectors = u.selectors[:1]
	case "reset":
		*u = User{name: u.name, owner: u.owner, since: u.since, selectors: []selector{{}}}
	default:
		switch {
		case isPassword(rule):
			return u.applyPassword(rule[0], rule[1:])
		case strings.HasPrefix(rule, "("):
			var s selector
			for _, r := range strings.Fields(rule[1 : len(rule)-1]) {
				if problem := s.apply(r, fromDocument); problem != "" {
					return problem
				}
			}
			u.selectors = append(u.selectors, s)
		default:
			return u.selectors[0].apply(rule, fromDocument)
		}
	}
	return ""
}

func (u *User) applyPassword(kind byte, password string) string {
	h := hash(sha256.Sum256([]byte(password)))
	if kind == '#' || kind == '!' {
		b, err := hex.DecodeString(password)
		if err != nil || len(b) != len(h) || strings.ToLower(password) != password {
			return problemHash
		}
		h = hash(b)
	}
	at := slices.Index(u.passwords, h)
	switch {
	case kind == '<' || kind == '!':
		if at < 0 {
			return problemNoSuch
		}
		u.passwords = slices.Delete(u.passwords, at, at+1)
	case h == sha256.Sum256(nil):
		return problemEmpty
	default:
		u.noPassword = false
		if at < 0 {
			u.passwords = append(u.passwords, h)
		}
	}
	return ""
}

// apply applies one command, key, channel or database rule. It returns a description of the problem if the rule is invalid, or "".
func (s *selector) apply(rule string, fromDocument bool) (problem string) {
	switch strings.ToLower(rule) {
	case "~*", "allkeys":
		s.allKeys, s.patterns = true, nil
	case "resetkeys":
		s.allKeys, s.patterns = false, nil
	case "&*", "allchannels":
		s.allChannels, s.channels = true, nil
	case "resetchannels":
		s.allChannels, s.channels = false, nil
	case "+@all", "allcommands":
		s.allCommands, s.commands = true, nil
	case "-@all", "nocommands":
		s.allCommands, s.commands = false, nil
	case "":
		return problemSyntax
	default:
		if isDatabaseRule(rule) {
			s.databases, problem = parseDatabaseRule(rule)
			return problem
		}
		switch rule[0] {
		case '~', '%':
			return s.applyKeys(rule)
		case '&':
			return s.applyChannels(rule[1:])
		case '+', '-':
			return s.applyCommand(rule[0], strings.Map(lowerASCII, rule[1:]), fromDocument)
		}
		return problemSyntax
	}
	return ""
}

// applyKeys adds a pattern of keys: ~pattern, %R~pattern, %W~pattern or %RW~pattern.
func (s *selector) applyKeys(rule string) string {
	kinds, text, found := strings.Cut(rule, "~")
	r := permRead | permWrite
	if kinds != "" {
		switch strings.ToUpper(kinds[1:]) {
		case "R":
			r = permRead
		case "W":
			r = permWrite
		case "RW", "WR":
		default:
			return problemSyntax
		}
	}
	switch {
	case !found || !isWord(text):
		return problemSyntax
	case s.allKeys:
		return problemAllKeys
	}
	for i := range s.patterns {
		if p := &s.patterns[i]; p.text == text {
			p.perms |= r
			return ""
		}
	}
	s.patterns = append(s.patterns, newPattern(text, r))
	return ""
}

func (s *selector) applyChannels(text string) string {
	switch {
	case !isWord(text):
		return problemSyntax
	case s.allChannels:
		return problemAllChannels
	case !slices.Contains(s.channels, text):
		s.channels = append(s.channels, text)
	}
	return ""
}

// lowerASCII leaves other letters alone, because their lower case depends on the version of Go, and scripts check rules on every replica.
func lowerASCII(r rune) rune {
	if r < utf8.RuneSelf {
		return unicode.ToLower(r)
	}
	return r
}

// applyCommand adds a rule for a command, subcommand or category. It supersedes earlier rules for the same name or its
// subcommands.
func (s *selector) applyCommand(sign byte, name string, fromDocument bool) string {
	if problem := validateCommandRule(sign, name); problem != "" &&
		(!fromDocument || problem != problemUnknown || !isWord(name) || name == "") {
		return problem
	}
	s.commands = slices.DeleteFunc(s.commands, func(r string) bool { return r[1:] == name || strings.HasPrefix(r[1:], name+"|") })
	s.commands = append(s.commands, string(sign)+name)
	return ""
}

// validateCommandRule returns the reason why a command or category name is invalid in a rule, or "".
func validateCommandRule(sign byte, name string) string {
	if strings.HasPrefix(name, "@") {
		if command.IsCategory(name) || slices.Contains(redisCategories, name) {
			return ""
		}
		return problemUnknown
	}
	container, sub, isSub := strings.Cut(name, "|")
	spec := catalog.Commands.Lookup([]byte(container))
	if spec != nil && spec.Flags&command.Internal != 0 {
		spec = nil
	}
	_, ofRedis := redisCommands[container]
	switch {
	case spec == nil && !ofRedis && !isModuleCommand(container):
		return problemUnknown
	case !isSub:
		return ""
	case strings.Contains(sub, "|"):
		return problemFirstArg
	case sub == "":
		return problemSyntax
	case spec != nil && spec.Subcommand([]byte(sub)) != nil || slices.Contains(redisCommands[container], sub):
		return ""
	case spec != nil && len(spec.Subcommands) > 0 && container != "debug" || len(redisCommands[container]) > 0 || sign == '-':
		return problemUnknown // only a command without subcommands can be allowed by first argument
	}
	return ""
}

// isWord reports whether text is free of whitespace and control characters, so that rules can be joined into a line and
// split again.
func isWord(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
}
