package command

import (
	"slices"
	"strings"
)

// Argument describes one argument of a command, or a group of arguments, as in Redis 7's COMMAND DOCS.
type Argument struct {
	// Name is the argument's name. The name of a group is derived from those of its members.
	Name string
	Type ArgumentType
	// Token is the keyword that precedes or constitutes the argument, if any.
	Token string
	// KeySpec is the index of the key spec for a key or key pattern argument.
	KeySpec int
	// Optional is set if the argument may be omitted.
	Optional bool
	// Multiple is set if the argument may be repeated, and MultipleToken if its token is repeated with it.
	Multiple, MultipleToken bool
	// Arguments holds the members of a block or the alternatives of a choice.
	Arguments []Argument
}

// ArgumentType is the type of an Argument.
type ArgumentType string

// The types.
const (
	StringArgument   ArgumentType = "string"
	IntegerArgument  ArgumentType = "integer"
	DoubleArgument   ArgumentType = "double"
	KeyArgument      ArgumentType = "key"
	PatternArgument  ArgumentType = "pattern"
	UnixTimeArgument ArgumentType = "unix-time"
	TokenArgument    ArgumentType = "pure-token"
	ChoiceArgument   ArgumentType = "oneof"
	BlockArgument    ArgumentType = "block"
)

// typesByName holds the types of non-string arguments. An entry prefixed with a command name applies to that command
// only.
var typesByName = map[string]ArgumentType{
	"bit": IntegerArgument, "bits": IntegerArgument, "client-id": IntegerArgument, "cluster-bus-port": IntegerArgument,
	"hincrbyfloat increment": DoubleArgument,
	"config-epoch":           IntegerArgument, "count": IntegerArgument, "cursor": IntegerArgument, "db": IntegerArgument,
	"decrement": IntegerArgument, "destination-db": IntegerArgument, "end": IntegerArgument, "end-slot": IntegerArgument,
	"frequency": IntegerArgument, "increment": IntegerArgument, "index": IntegerArgument, "index1": IntegerArgument,
	"index2": IntegerArgument, "maxage": IntegerArgument, "milliseconds": IntegerArgument, "min-match-len": IntegerArgument,
	"numkeys": IntegerArgument, "numlocal": IntegerArgument, "numreplicas": IntegerArgument, "offset": IntegerArgument,
	"port": IntegerArgument, "protover": IntegerArgument, "seconds": IntegerArgument, "slot": IntegerArgument,
	"start": IntegerArgument, "start-slot": IntegerArgument, "timeout": IntegerArgument, "ttl": IntegerArgument,
	"stop": IntegerArgument, "rank": IntegerArgument, "num-matches": IntegerArgument, "lpos len": IntegerArgument,
	"unix-time-seconds": UnixTimeArgument, "unix-time-milliseconds": UnixTimeArgument, "pattern": PatternArgument,
	"blpop timeout": DoubleArgument, "brpop timeout": DoubleArgument, "blmpop timeout": DoubleArgument, "blmove timeout": DoubleArgument,
	"brpoplpush timeout": DoubleArgument, "bzpopmin timeout": DoubleArgument, "bzpopmax timeout": DoubleArgument,
	"bzmpop timeout": DoubleArgument,
	"limit":          IntegerArgument, "weight": IntegerArgument, "score": DoubleArgument,
	"zrange start": StringArgument, "zrange stop": StringArgument, "zcount min": DoubleArgument, "zcount max": DoubleArgument,
	"zrangebyscore min": DoubleArgument, "zrangebyscore max": DoubleArgument, "zrevrangebyscore min": DoubleArgument,
	"zrevrangebyscore max": DoubleArgument,
	"zremrangebyscore min": DoubleArgument, "zremrangebyscore max": DoubleArgument,
	"longitude": DoubleArgument, "latitude": DoubleArgument, "radius": DoubleArgument, "width": DoubleArgument, "height": DoubleArgument,
	"xrange start": StringArgument, "xrange end": StringArgument, "xrevrange start": StringArgument, "xrevrange end": StringArgument,
	"xpending start": StringArgument, "xpending end": StringArgument, "xautoclaim start": StringArgument,
	"xpending min-idle-time": IntegerArgument, "xclaim ms": IntegerArgument, "entries-added": IntegerArgument, "entries-read": IntegerArgument,
	"integer": IntegerArgument, "float": DoubleArgument, "numids": IntegerArgument, "xreadgroup min-idle-time": IntegerArgument,
	"idmp-duration": IntegerArgument, "idmp-maxsize": IntegerArgument,
	"incrbyfloat increment": DoubleArgument, "setbit value": IntegerArgument, "bitfield value": IntegerArgument,
}

// Arguments parses Syntax, which uses this notation:
//
//	word           an argument
//	WORD           a token, which belongs to what follows it
//	[...]          optional
//	<... | ...>    a choice
//	x y [x y ...]  a repetition
func (s *Spec) Arguments() []Argument {
	p := &syntaxParser{spec: s, left: syntaxWords(s.Syntax)}
	arguments := p.sequence()
	position := len(strings.Split(s.FullName, "|"))
	for i := range arguments {
		position = s.findKeys(&arguments[i], position)
	}
	return arguments
}

// findKeys marks the keys in an argument that starts at position, and returns the position after it. Optional arguments
// do not advance the position, because in every command the keys either precede them or follow a keyword.
func (s *Spec) findKeys(a *Argument, position int) int {
	if a.Optional {
		s.findOptionalKey(a, position)
		return position
	}
	if a.Type == ChoiceArgument {
		return position + 1
	}
	if i := slices.IndexFunc(s.KeySpecs, func(k KeySpec) bool { return k.Paired && k.After == a.Token }); i >= 0 {
		a.Arguments[0].Type, a.Arguments[0].KeySpec = KeyArgument, i
		return position
	}
	for i := range a.Arguments {
		position = s.findKeys(&a.Arguments[i], position)
	}
	if a.Type == BlockArgument {
		return position
	}
	for i, k := range s.KeySpecs {
		first, last := k.Begin, k.Begin+k.Last
		if k.ByCount {
			first, last = k.Begin+1, -1
		}
		if !k.IsUnpositioned() && a.Type == StringArgument && position >= first && (position-first)%k.Step == 0 &&
			(position <= last || k.Last == -1 || k.Last < 0 && a.Multiple || k.ByCount) {
			a.Type, a.KeySpec = KeyArgument, i
		}
	}
	return position + 1
}

// findOptionalKey marks the keys in an optional argument and its members.
func (s *Spec) findOptionalKey(a *Argument, position int) {
	for i := range a.Arguments {
		s.findOptionalKey(&a.Arguments[i], position)
	}
	for i, k := range s.KeySpecs {
		if k.After != "" && k.After == a.Token || k.ByCount && k.Begin+1 == position && a.Name == "key" ||
			!k.IsUnpositioned() && k.Begin == position && k.Last < 0 && a.Type == StringArgument {
			a.Type, a.KeySpec = KeyArgument, i
		}
		if k.ReadsPatternKeys != nil && a.Type == PatternArgument {
			a.KeySpec = i
		}
	}
}

// syntaxWords splits a syntax string into words, brackets, bars and ellipses.
func syntaxWords(syntax string) []string {
	for _, mark := range []string{"[", "]", "<", ">", "|"} {
		syntax = strings.ReplaceAll(syntax, mark, " "+mark+" ")
	}
	return strings.Fields(syntax)
}

type syntaxParser struct {
	spec *Spec
	left []string
	// choiceRepeated is set if the choice being parsed ends with its own repetition.
	choiceRepeated bool
}

// next removes the next word and returns it.
func (p *syntaxParser) next() string {
	word := p.left[0]
	p.left = p.left[1:]
	return word
}

// take consumes the next word if it equals word, and reports whether it did.
func (p *syntaxParser) take(word string) bool {
	found := len(p.left) > 0 && p.left[0] == word
	if found {
		p.left = p.left[1:]
	}
	return found
}

// sequence parses consecutive arguments up to the end of their group.
func (p *syntaxParser) sequence() []Argument {
	var out []Argument
	token := -1 // index of the token whose arguments are being parsed
	end := func() {
		if token >= 0 {
			out = append(out[:token], withToken(out[token], out[token+1:]))
			token = -1
		}
	}
	for len(p.left) > 0 && !slices.Contains([]string{"]", ">", "|", "..."}, p.left[0]) {
		switch word := p.next(); {
		case word == "<":
			group, _ := p.group(">")
			out = append(out, asBlock(group))
		case word == "[":
			group, repetition := p.group("]")
			if !repetition {
				a := asBlock(group)
				a.Optional = true
				out = append(out, a)
				continue
			}
			if group[0].Token != "" {
				end()
			}
			out = p.repeat(out, group)
		case strings.ToLower(word) != word, strings.ContainsAny(word[:1], "=~*$"):
			end()
			token = len(out)
			out = append(out, Argument{Name: strings.ToLower(word), Type: TokenArgument, Token: word})
		default:
			out = append(out, Argument{Name: word, Type: p.typeOf(word)})
		}
	}
	end()
	return out
}

// group parses the contents of brackets: a sequence or one choice. repetition reports whether they repeat the preceding
// arguments.
func (p *syntaxParser) group(closing string) (_ []Argument, repetition bool) {
	first := p.sequence()
	if p.take("|") {
		choice := Argument{Type: ChoiceArgument, Arguments: []Argument{asBlock(first)}}
		for {
			p.choiceRepeated = false
			choice.Arguments = append(choice.Arguments, asBlock(p.sequence()))
			if !p.take("|") {
				break
			}
		}
		choice.Name, choice.Multiple = joinNames(choice.Arguments), p.choiceRepeated
		p.choiceRepeated = false
		first = []Argument{choice}
	}
	repetition = p.take("...")
	p.take(closing)
	return first, repetition
}

// repeat marks the trailing arguments of before that correspond to group as repeatable.
func (p *syntaxParser) repeat(before, group []Argument) []Argument {
	at := len(before) - len(group)
	switch {
	case len(group) > 1:
		return append(before[:at], Argument{Name: joinNames(group), Type: BlockArgument, Multiple: true, Arguments: slices.Clone(before[at:])})
	case group[0].Type == ChoiceArgument && before[at].Name != group[0].Name:
		p.choiceRepeated = true
	default:
		before[at].Multiple, before[at].MultipleToken = true, before[at].Token != ""
	}
	return before
}

// withToken combines a token with the arguments that follow it.
func withToken(token Argument, following []Argument) Argument {
	switch {
	case len(following) == 0:
		return token
	case len(following) == 1 && following[0].Token == "":
		a := following[0]
		a.Token = token.Token
		return a
	}
	return Argument{Name: token.Name, Type: BlockArgument, Token: token.Token, Arguments: slices.Clone(following)}
}

// asBlock combines arguments into a block. A single argument is returned as is.
func asBlock(arguments []Argument) Argument {
	if len(arguments) == 1 {
		return arguments[0]
	}
	return Argument{Name: joinNames(arguments), Type: BlockArgument, Arguments: arguments}
}

func joinNames(arguments []Argument) string {
	names := make([]string, len(arguments))
	for i, a := range arguments {
		names[i] = a.Name
	}
	return strings.Join(names, "_")
}

func (p *syntaxParser) typeOf(name string) ArgumentType {
	for _, known := range []string{p.spec.FullName + " " + name, name} {
		if t, ok := typesByName[known]; ok {
			return t
		}
	}
	return StringArgument
}
