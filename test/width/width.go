// Package width has a workload for every command, and the data for it. make bench-width measures their CPU time beside Redis.
//
// A case is a line of words. It can be repeated without end, because it leaves its data at about the same size. These placeholders are
// drawn for each repetition:
//
//	<k>, <o>     one of the client's keys, and another one
//	<d>          a key of the client that does not exist at first
//	<i>, <m>     the number of an element, and its name; names sort like their numbers
//	<n>          the size of the data
//	<v>, <w>     a value of that size, and one of 16 bytes
//	<u>          a number that is above the size, and higher each time
//	<dump>       the reply to DUMP of a key
//	<lua:NAME>   the source of a script, and <sha:NAME> its digest
//
// Besides, there are these notations:
//
//	( a <m> )    the words ten times, with other keys and elements
//	[ a <m> ]    the words for each element
//	;            separates the commands of a pipeline
//	·            a space within a word
package width

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Clients is the number of connections. Each has keys of its own.
const Clients = 4

// Suite is data in several sizes, and the cases that run on it in turn.
type Suite struct {
	Name string
	// Unit names what a size counts. It is empty if the suite has no size.
	Unit  string
	Sizes []Size
	// Setup, which may be nil, returns the commands that precede the data.
	Setup func(size int) [][]string
	// Data writes the key <k>.
	Data Case
	// Listener is sent by as many other connections as the size, which then only receive.
	Listener Case
	// NeedsAllKeys is set if a user with key patterns cannot run the cases.
	NeedsAllKeys bool
	Cases        []Case
}

// Size is a range from which a size is drawn.
type Size struct {
	Min, Max int
	// Keys is the number of keys. 0 means as many as the size.
	Keys int
}

// Case is a pipeline; see the package comment.
type Case string

// Input is the data of a suite in one size.
type Input struct {
	*Suite
	Size int
	// keys is the number for each client.
	keys  int
	seed  uint64
	value []byte
}

const shortValueBytes = 16

// Draw returns an input whose size and content follow from the seed.
func (s *Suite) Draw(size Size, seed uint64) *Input {
	random := rand.New(rand.NewPCG(seed, uint64(size.Max)))
	in := &Input{Suite: s, Size: size.Min + random.IntN(size.Max-size.Min+1), seed: seed}
	in.keys = size.Keys / Clients
	if size.Keys == 0 {
		in.keys = in.Size / Clients
	}
	in.value = make([]byte, 2*max(in.Size, shortValueBytes))
	for i := range in.value {
		in.value[i] = 'a' + byte(random.IntN(26))
	}
	return in
}

// String describes the size.
func (in *Input) String() string {
	if in.Unit == "" {
		return ""
	}
	return fmt.Sprint(in.Size, " ", in.Unit)
}

// Generator produces the commands of one client.
type Generator struct {
	// Dump is the value of <dump>.
	Dump []byte

	in         *Input
	client     int
	random     *rand.Rand
	unique     int
	body, word []byte
}

// NewGenerator returns the generator for a client, which is a number below Clients.
func (in *Input) NewGenerator(client int) *Generator {
	return &Generator{in: in, client: client, random: rand.New(rand.NewPCG(in.seed, uint64(client))), unique: in.Size}
}

// Keys returns the number of keys that each client has.
func (in *Input) Keys() int { return in.keys }

// Pipeline is a parsed Case.
type Pipeline []group

// group is some words, and how often they are repeated.
type group struct {
	opening string // "(", "[" or ""
	words   []word
}

// word is a sequence of literals and placeholders. It is nil for the end of a command.
type word []string

var placeholder = regexp.MustCompile(`<(lua:\w+|sha:\w+|dump|[kodimnvwu])>|[^<]+|<`)

// Parse returns the pipeline of a case.
func (c Case) Parse() Pipeline {
	p := Pipeline{{}}
	for _, text := range append(strings.Fields(string(c)), ";") {
		last := &p[len(p)-1]
		switch text {
		case "(", "[":
			p = append(p, group{opening: text})
		case ")", "]":
			p = append(p, group{})
		case ";":
			last.words = append(last.words, nil)
		default:
			last.words = append(last.words, parseWord(text))
		}
	}
	return p
}

func parseWord(text string) word {
	w := placeholder.FindAllString(strings.ReplaceAll(text, "·", " "), -1)
	for i, part := range w {
		kind, name, _ := strings.Cut(strings.Trim(part, "<>"), ":")
		switch kind {
		case "lua":
			w[i] = sources[name]
		case "sha":
			w[i] = string(scripts.Digest([]byte(sources[name])))
		}
	}
	return slices.Clip(w)
}

// draw has the values that are the same within one repetition of a case.
type draw struct{ key, element int }

// Append appends one repetition of a pipeline in RESP, and returns how many commands it has.
func (g *Generator) Append(dst []byte, p Pipeline) (out []byte, commands int) {
	return g.AppendFor(dst, p, g.random.IntN(max(g.in.keys, 1)))
}

// AppendFor is like Append for the client's key with that number.
func (g *Generator) AppendFor(dst []byte, p Pipeline, key int) (out []byte, commands int) {
	g.unique++
	first, words := draw{key: key, element: g.random.IntN(g.in.Size)}, 0
	for _, each := range p {
		for n := range g.repetitions(each) {
			d := g.vary(first, each, n)
			for _, w := range each.words {
				if w != nil {
					g.body = respclient.AppendBulk(g.body, g.expand(w, d))
					words++
				} else if words > 0 {
					dst = strconv.AppendInt(append(dst, '*'), int64(words), 10)
					dst = append(append(dst, "\r\n"...), g.body...)
					g.body, words = g.body[:0], 0
					commands++
				}
			}
		}
	}
	return dst, commands
}

func (g *Generator) repetitions(each group) int {
	switch each.opening {
	case "(":
		return 10
	case "[":
		return g.in.Size
	}
	return 1
}

// vary returns the values for repetition n of a group. All groups of a pipeline get the same ones.
func (g *Generator) vary(d draw, each group, n int) draw {
	const stride = 7919 // a prime, so that repetitions are neither equal nor adjacent
	switch each.opening {
	case "(":
		return draw{key: d.key + n*stride, element: (d.element + n*stride) % g.in.Size}
	case "[":
		return draw{key: d.key, element: n}
	}
	return d
}

// expand returns a word, which is valid until the next call.
func (g *Generator) expand(w word, d draw) []byte {
	b := g.word[:0]
	for _, part := range w {
		switch part {
		case "<k>":
			b = g.appendKey(b, d.key)
		case "<o>":
			b = g.appendKey(b, d.key+1)
		case "<d>":
			b = strconv.AppendInt(append(b, "d:"...), int64(g.client), 10)
		case "<i>":
			b = strconv.AppendInt(b, int64(d.element), 10)
		case "<m>":
			b = strconv.AppendInt(append(b, 'm'), 1_000_000+int64(d.element), 10)
		case "<n>":
			b = strconv.AppendInt(b, int64(g.in.Size), 10)
		case "<u>":
			b = strconv.AppendInt(b, int64(g.unique), 10)
		case "<v>":
			b = g.appendValue(b, g.in.Size)
		case "<w>":
			b = g.appendValue(b, shortValueBytes)
		case "<dump>":
			b = append(b, g.Dump...)
		default:
			b = append(b, part...)
		}
	}
	g.word = b
	return b
}

func (g *Generator) appendKey(b []byte, key int) []byte {
	return strconv.AppendInt(append(b, "k:"...), int64(key%max(g.in.keys, 1)*Clients+g.client), 10)
}

func (g *Generator) appendValue(b []byte, length int) []byte {
	from := g.random.IntN(len(g.in.value) - length)
	return append(b, g.in.value[from:from+length]...)
}
