package command

import (
	"slices"
	"strings"
)

// FinalizeAdvice ends the error for a feature that needs a later batch format. Upgrading the nodes is not enough while the format is held.
const FinalizeAdvice = "; if all nodes do, finalize the upgrade: see ringkv's docs/operate/versions.md#hold-the-log-format"

// maxOptionProbes bounds the work of Unavailable for a call with many arguments that look like options.
const maxOptionProbes = 16

// Unavailable names the part of a call that needs a later batch format than the given one, for an error message: the command or one
// of its options. In a transaction it is the first such command.
func (s *Spec) Unavailable(args [][]byte, format int) (what string) {
	name := "'" + s.FullName + "'"
	switch {
	case s.Format > format:
		return name
	case s.Program != nil:
		s.forEachCommand(args, func(s *Spec, args [][]byte) {
			if what == "" && s.NeededFormat(args) > format {
				what = s.Unavailable(args, format)
			}
		})
	case s.Flags&Internal == 0:
		what = "an option of " + name
		if option := s.laterOption(args, format); option != "" {
			what = "option " + option + " of " + name
		}
	}
	if what == "" {
		return name
	}
	return what
}

// laterOption returns the last keyword without which the call would fit the format, or "".
func (s *Spec) laterOption(args [][]byte, format int) string {
	keywords := strings.FieldsFunc(s.Syntax, func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '0' || r > '9') })
	probe := slices.Clone(args)
	for i, probes := len(args)-1, 0; i > 0 && probes < maxOptionProbes; i-- {
		k := slices.IndexFunc(keywords, func(keyword string) bool { return Is(args[i], keyword) })
		if k < 0 {
			continue
		}
		if probe[i] = nil; s.NeededFormat(probe) <= format {
			return keywords[k]
		}
		probe[i], probes = args[i], probes+1
	}
	return ""
}
