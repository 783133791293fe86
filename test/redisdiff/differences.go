package redisdiff

import (
	"regexp"
	"slices"
	"strings"
)

// Context is a set of circumstances in which a command runs.
type Context uint

// The circumstances on which differences depend.
const (
	InTransaction Context = 1 << iota
	InScript
	Restricted // the user lacks some permissions
	Full       // no memory is left
	Malformed  // the arguments do not follow the syntax
)

// Aspect is a set of things that a comparison observes.
type Aspect uint

// The aspects.
const (
	Replies Aspect = 1 << iota
	Data
	Events
	Invalidations
	Watches // whether the command aborts another client's transaction
	ACLLog
	Delay // whether CLIENT PAUSE holds the command

	Everything = Replies | Data | Events | Invalidations | Watches | ACLLog | Delay
)

// Difference is a way in which the outcome of some commands may differ from Redis.
type Difference struct {
	// Commands are separated by commas. A command includes its subcommands, and HELP is that subcommand of any command.
	// JSON.* stands for all commands of that module.
	Commands string
	// Text describes the difference.
	Text string

	in      Context // all of these must hold
	words   string  // a regular expression that the call must match
	replies matcher // recognizes the difference; nil if the replies do not show it
	excuses Aspect  // in addition to the command's own reply
	// oursOnly is set if the commands must not be sent to Redis, which lacks them or would act on them.
	oursOnly bool
}

func (d *Difference) covers(words []string) bool {
	for name := range strings.SplitSeq(d.Commands, ", ") {
		module, isModule := strings.CutSuffix(name, "*")
		if d.Commands == anyCommand || isModule && strings.HasPrefix(strings.ToUpper(words[0]), module) ||
			strings.EqualFold(name, words[0]) ||
			len(words) > 1 && (strings.EqualFold(name, words[0]+" "+words[1]) || name == "HELP" && words[1] == name) {
			return d.words == "" || regexp.MustCompile(d.words).MatchString(strings.Join(words, " "))
		}
	}
	return false
}

// Explain looks up the encoded replies of ringkv and Redis to a command. It reports whether they are equal or differ in a listed way,
// and which other aspects may then differ.
func Explain(words []string, in Context, ours, theirs string) (ok bool, excused Aspect) {
	ok = ours == theirs
	for _, list := range [][]Difference{Intended, incidental} {
		for i := range list {
			if d := &list[i]; !d.oursOnly && in&d.in == d.in && d.covers(words) && (d.replies == nil || d.replies(ours, theirs)) {
				ok, excused = ok || d.replies != nil, excused|d.excuses
			}
		}
	}
	return ok, excused
}

// IsComparable reports whether a command can be sent to Redis too.
func IsComparable(words []string) bool {
	return !slices.ContainsFunc(Intended, func(d Difference) bool { return d.oursOnly && d.covers(words) })
}
