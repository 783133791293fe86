// Package extremes has a call of every command at its limits, and the data for it. test/chaos runs them on nearly full pods.
//
// A case is a line of words, with these notations:
//
//	BIG        within a word, as many letters as a node accepts
//	( a# b )   the words as often as a node accepts, with a running number in place of #
//	COUNT#     the number of those repetitions
//	DUMPED     the reply to DUMP k
//	PACKED     a payload of DUMP with a compressed string of the size of BIG
//	· and ¶    a space and a line break within a word
//	;          separates the commands of a pipeline
//
// The data is at the key k, and a case may write to d. A case that starts with ! leaves too little of k for the next one.
package extremes

import (
	"encoding/binary"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

const (
	mib = 1 << 20
	// The sizes of a case at scale 1.
	maxValueBytes, maxRepeats = 64 * mib, 1_000_000
)

// Scenario is data, and the cases that run on it.
type Scenario struct {
	Name string
	// Data has the commands that write it.
	Data iter.Seq[[]string]
	// Free is the part of the data limit that stays unused, in bytes.
	Free  int
	Cases []Case
}

// Case is a command at its limits; see the package comment.
type Case string

// Consumes reports whether the data must be written again after the case.
func (c Case) Consumes() bool { return strings.HasPrefix(string(c), "!") }

// IsScalable reports whether the scale affects the case.
func (c Case) IsScalable() bool {
	return strings.Contains(string(c), "BIG") || strings.Contains(string(c), "PACKED") || strings.Contains(string(c), " ( ")
}

// NeedsDump reports whether the case uses DUMPED.
func (c Case) NeedsDump() bool { return strings.Contains(string(c), "DUMPED") }

// Commands returns the commands of the case at a scale of up to 1.
func (c Case) Commands(scale float64, dump string) (commands [][]string) {
	words, repeats := strings.Fields(strings.TrimPrefix(string(c), "!")), int(scale*maxRepeats)
	big := ""
	if strings.Contains(string(c), "BIG") {
		big = letters(int(scale * (maxValueBytes - 64))) // leaves room for the rest of its word
	}
	packed := ""
	if strings.Contains(string(c), "PACKED") {
		packed = CompressedPayload("\x00", "", int(scale*(maxValueBytes-64)), "")
	}
	expand := strings.NewReplacer("BIG", big, "PACKED", packed, "COUNT#", strconv.Itoa(repeats), "DUMPED", dump, "·", " ", "¶", "\n").Replace
	var expanded []string
	for len(words) > 0 {
		if words[0] != "(" {
			expanded, words = append(expanded, expand(words[0])), words[1:]
			continue
		}
		end := slices.Index(words, ")")
		expanded = appendRepeated(expanded, words[1:end], 0, repeats)
		words = words[end+1:]
	}
	for {
		end := slices.Index(expanded, ";")
		if end < 0 {
			return append(commands, expanded)
		}
		commands, expanded = append(commands, expanded[:end]), expanded[end+1:]
	}
}

// letters returns n letters that hardly compress.
func letters(n int) string {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	for i := range b {
		b[i] = 'a' + b[i]%26
	}
	return string(b)
}

// CompressedPayload returns a payload of DUMP that has an RDB string between head and tail. The string is compressed as well as LZF can,
// and consists of a prefix of up to 31 bytes and n times the letter a.
func CompressedPayload(head, prefix string, n int, tail string) string {
	const shortestRun, longestRun = 9, 264
	data := append([]byte{byte(len(prefix))}, prefix+"a"...)
	rest := n - 1
	for ; rest >= longestRun; rest -= longestRun {
		data = append(data, 0xe0, longestRun-shortestRun, 0)
	}
	data = append(data, strings.Repeat("\x00a", rest)...)
	payload := binary.BigEndian.AppendUint32([]byte(head+"\xc3\x80"), uint32(len(data)))
	payload = binary.BigEndian.AppendUint32(append(payload, 0x80), uint32(len(prefix)+n))
	return string(rdb.End(slices.Concat(payload, data, []byte(tail)), 0))
}

func appendRepeated(dst, words []string, from, to int) []string {
	for i := from; i < to; i++ {
		for _, word := range words {
			numbered := strings.ReplaceAll(word, "#", strconv.Itoa(i))
			dst = append(dst, strings.ReplaceAll(numbered, "·", " "))
		}
	}
	return dst
}

// lines returns commands that are written like a Case.
func lines(cases ...Case) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for _, c := range cases {
			for _, command := range c.Commands(1, "") {
				if !yield(command) {
					return
				}
			}
		}
	}
}

// batches returns commands that begin with head, and together repeat the words of group n times, with size repetitions in each.
func batches(head, group string, n, size int) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for from := 0; from < n; from += size {
			if !yield(appendRepeated(strings.Fields(head), strings.Fields(group), from, min(from+size, n))) {
				return
			}
		}
	}
}

func concat(all ...iter.Seq[[]string]) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for _, commands := range all {
			for command := range commands {
				if !yield(command) {
					return
				}
			}
		}
	}
}
