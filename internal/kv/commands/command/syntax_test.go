package command_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// formatArgument formats an argument in the notation of Spec.Syntax.
func formatArgument(a command.Argument) string {
	var core string
	switch a.Type {
	case command.TokenArgument:
		return inBrackets(a, a.Token)
	case command.BlockArgument:
		core = formatArguments(a.Arguments, " ")
	case command.ChoiceArgument:
		core = formatArguments(a.Arguments, " | ")
		if a.Multiple && !a.MultipleToken && a.Token == "" && a.Optional {
			return "[" + core + " [" + core + " ...]]" // the repetition is in the brackets of the choice
		}
		if a.Token != "" || !a.Optional || a.Multiple {
			core = "<" + core + ">"
		}
	default:
		core = a.Name
	}
	with := core
	if a.Token != "" {
		with = a.Token + " " + core
	}
	if a.MultipleToken {
		core = with
	}
	if a.Multiple {
		with += " [" + core + " ...]"
	}
	return inBrackets(a, with)
}

func inBrackets(a command.Argument, text string) string {
	if a.Optional {
		return "[" + text + "]"
	}
	return text
}

func formatArguments(arguments []command.Argument, separator string) string {
	var out []string
	for _, a := range arguments {
		out = append(out, formatArgument(a))
	}
	return strings.Join(out, separator)
}

func TestArgumentsRoundTripToSyntax(t *testing.T) {
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		require.Equal(t, s.Syntax, formatArguments(s.Arguments(), " "), s.FullName)
	}
}

func TestRequiredKeysAreMarked(t *testing.T) {
	var count func(arguments []command.Argument) int
	count = func(arguments []command.Argument) (n int) {
		for _, a := range arguments {
			if a.Type == command.KeyArgument {
				n++
			}
			n += count(a.Arguments)
		}
		return n
	}
	for id := range catalog.Commands.NumSpecs() {
		if s := catalog.Commands.ByID(id); s.Flags&command.Internal == 0 {
			want := 0
			for _, k := range s.KeySpecs {
				if k.ReadsPatternKeys != nil {
					continue // this spec matches no arguments
				}
				want++
				if k.Last > 0 {
					want += k.Last
				}
			}
			require.Equal(t, want, count(s.Arguments()), s.FullName)
		}
	}
}

// minWords returns the minimum number of words in an argument.
func minWords(a command.Argument) int {
	if a.Optional {
		return 0
	}
	n := 1
	if a.Type == command.ChoiceArgument || a.Type == command.BlockArgument {
		n = 0
		for i, each := range a.Arguments {
			switch words := minWords(each); {
			case a.Type == command.BlockArgument:
				n += words
			case i == 0 || words < n:
				n = words
			}
		}
	}
	if a.Token != "" && a.Type != command.TokenArgument {
		n++
	}
	return n
}

// requiredArguments returns the number of arguments that the syntax requires, including the name.
func requiredArguments(s *command.Spec) int {
	n := len(strings.Split(s.FullName, "|"))
	for _, a := range s.Arguments() {
		n += minWords(a)
	}
	return n
}
