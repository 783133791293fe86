package redisdiff

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Call is a command with its arguments.
type Call struct {
	Spec  *command.Spec
	Words []string
	// Keys are the keys among the words. Fixture creates them.
	Keys []string
	// Malformed is set if the words may not follow the syntax.
	Malformed bool
}

// Commands returns the commands and subcommands that a client can send to the standard port.
func Commands() (specs []*command.Spec) {
	for id := range catalog.Commands.NumSpecs() {
		if s := catalog.Commands.ByID(id); s.Flags&(command.Internal|command.ClusterOnly) == 0 {
			specs = append(specs, s)
		}
	}
	return specs
}

// Generator derives calls from the syntax in the command table.
type Generator struct {
	Random *rand.Rand
	// Values holds the arguments that depend on the test's servers, named as in the table of values.
	Values map[string]string
}

// Plain returns the call without options, on existing keys of the right type.
func (g *Generator) Plain(spec *command.Spec) Call { return g.build(spec, func(int) int { return 0 }) }

// Varied returns a call with random options and values. Some keys are missing or have another type.
func (g *Generator) Varied(spec *command.Spec) Call { return g.build(spec, g.Random.IntN) }

// Malformed returns a plain call in which a word is missing, or one that is not a key is wrong.
func (g *Generator) Malformed(spec *command.Spec) Call {
	c := g.Plain(spec)
	c.Malformed = true
	if i := g.Random.IntN(len(c.Words)); i > 0 && !slices.Contains(c.Keys, c.Words[i]) {
		c.Words[i] = "x"
	} else if len(c.Words) > 1 {
		c.Words = c.Words[:len(c.Words)-1]
	}
	return c
}

func (g *Generator) build(spec *command.Spec, choose func(int) int) Call {
	b := callBuilder{Call: Call{Spec: spec, Words: strings.Split(strings.ToUpper(spec.FullName), "|")}, given: g.Values, choose: choose}
	b.repeats = []int{2, 1, 3}[choose(3)]
	described := *spec
	described.Syntax = cmp.Or(narrowedSyntax[spec.FullName], spec.Syntax)
	for _, a := range described.Arguments() {
		b.add(a)
	}
	return b.Call
}

// callBuilder appends arguments to a call.
type callBuilder struct {
	Call
	given  map[string]string
	choose func(n int) int
	// repeats is the length of every repetition, so that counts such as numkeys are right.
	repeats int
}

func (b *callBuilder) add(a command.Argument) {
	if a.Optional && b.choose(5) < 3 {
		return
	}
	for i := 0; i == 0 || a.Multiple && i < b.repeats; i++ {
		if a.Token != "" && (i == 0 || a.MultipleToken) {
			b.Words = append(b.Words, a.Token)
		}
		switch {
		case a.Type == command.TokenArgument:
		case a.Type == command.ChoiceArgument:
			b.add(a.Arguments[b.choose(len(a.Arguments))])
		case a.Type == command.BlockArgument:
			for _, member := range a.Arguments {
				b.add(member)
			}
		case a.Type == command.KeyArgument || a.Name == "key":
			b.addKey()
		default:
			b.Words = append(b.Words, b.value(a.Name))
		}
	}
}

func (b *callBuilder) addKey() {
	kind, typed := cmp.Or(keyKinds[b.Spec.FullName], b.Spec.Group), true
	if fixtures[kind] == nil {
		kind, typed = "string", false
	}
	switch n := b.choose(8); {
	case n > 5:
		kind = missing
	case n == 5, n > 1 && !typed:
		kind = distinctKinds[b.choose(len(distinctKinds))]
	}
	number := len(b.Keys) + b.choose(2)
	if b.Spec.Name == "xreadgroup" { // what CLAIM does with a stream that is named twice is unspecified
		number = len(b.Keys)
	}
	key := kind + ":" + strconv.Itoa(number%3)
	b.Words, b.Keys = append(b.Words, key), append(b.Keys, key)
}

func (b *callBuilder) value(name string) string {
	if slices.Contains([]string{"numkeys", "numfields", "numids"}, name) {
		return strconv.Itoa(b.repeats)
	}
	choices := []string{"1", "2", "3", "0", "-1"}
	for _, entry := range []string{b.Spec.FullName + " " + name, b.Spec.Group + " " + name, name} {
		if value, ok := b.given[entry]; ok {
			return value
		}
		if list, ok := values[entry]; ok {
			choices = strings.Fields(list)
			break
		}
	}
	return choices[b.choose(len(choices))]
}
