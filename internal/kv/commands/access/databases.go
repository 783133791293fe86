package access

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// databaseLimit is the result of a selector's db=, resetdbs and alldbs rules. The zero value allows all databases.
type databaseLimit struct {
	// rule is the normalized rule that set the limit, or "" for alldbs. As in Valkey, it may name databases that do not exist.
	rule   string
	denied command.DatabaseSet
}

const (
	allDatabasesRule = "alldbs"
	noDatabasesRule  = "resetdbs"
	databasesPrefix  = "db="
)

func isDatabaseRule(rule string) bool {
	rule = strings.ToLower(rule)
	return rule == allDatabasesRule || rule == noDatabasesRule || strings.HasPrefix(rule, databasesPrefix)
}

// parseDatabaseRule parses a rule for which isDatabaseRule is true. Such a rule replaces any earlier one.
func parseDatabaseRule(rule string) (_ databaseLimit, problem string) {
	switch strings.ToLower(rule) {
	case allDatabasesRule:
		return databaseLimit{}, ""
	case noDatabasesRule:
		return databaseLimit{noDatabasesRule, command.AllDatabases}, ""
	}
	var numbers []int32
	var allowed command.DatabaseSet
	for text := range strings.SplitSeq(rule[len(databasesPrefix):], ",") {
		n, err := strconv.ParseInt(strings.TrimLeft(text, " "), 10, 32)
		switch {
		case errors.Is(err, strconv.ErrSyntax):
			return databaseLimit{}, problemSyntax
		case err != nil || n < 0:
			return databaseLimit{}, problemDatabase
		}
		numbers, allowed = append(numbers, int32(n)), allowed.With(int(n))
	}
	return databaseLimit{databaseRule(numbers), command.AllDatabases &^ allowed}, ""
}

// databaseRule returns the db= rule for a non-empty list of databases.
func databaseRule(databases []int32) string {
	var texts []string
	for _, n := range slices.Compact(slices.Sorted(slices.Values(databases))) {
		texts = append(texts, strconv.Itoa(int(n)))
	}
	return databasesPrefix + strings.Join(texts, ",")
}

// rules returns the rules that recreate the limit. It omits alldbs, which is the default and which Redis does not accept.
func (l databaseLimit) rules() []string {
	if l.rule == "" {
		return nil
	}
	return []string{l.rule}
}

// String returns the limit as ACL GETUSER shows it.
func (l databaseLimit) String() string {
	switch l.rule {
	case "":
		return allDatabasesRule
	case noDatabasesRule:
		return ""
	}
	return l.rule
}

// LimitToDatabases limits the result of ParsePermissions, including each of its selectors, to the given databases. An empty list
// sets no limit. It is an error if the rules name databases too. Errors wrap cluster.ErrInvalid.
func LimitToDatabases(rules []string, databases []int32) ([]string, error) {
	if len(databases) == 0 {
		return rules, nil
	}
	joined, err := joinParentheses(rules)
	if err != nil {
		return nil, err
	}
	limit := databaseRule(databases)
	limited := []string{limit}
	for _, rule := range joined {
		words := []string{rule}
		if strings.HasPrefix(rule, "(") {
			words, rule = strings.Fields(rule[1:len(rule)-1]), "("+limit+" "+rule[1:]
		}
		if at := slices.IndexFunc(words, isDatabaseRule); at >= 0 {
			return nil, &RuleError{words[at], "the databases are already given as a list: remove the rule or the list"}
		}
		limited = append(limited, rule)
	}
	return limited, nil
}

// HasDatabaseRules reports whether any of the user's selectors is limited to databases.
func (u *User) HasDatabaseRules() bool { return u.hasDatabaseRules }

// HasDatabaseRules reports whether any user is limited to databases, which requires formats.DatabaseRules.
func (u *Users) HasDatabaseRules() bool {
	return slices.ContainsFunc(u.All(), (*User).HasDatabaseRules)
}
