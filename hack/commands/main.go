// Command commands generates docs/use/commands.md from the command table and prints it.
package main

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/redisdiff"
)

func main() {
	out := bufio.NewWriter(os.Stdout)
	write := func(lines ...string) { fmt.Fprintln(out, strings.Join(lines, "\n")) }
	write(introduction)
	for _, g := range groups {
		write("", "## "+g.title, "", "| Commands | Notes |", "|---|---|")
		writeRows(write, entriesOf(g.name))
	}
	write("", "## Differences from Redis 8.8", "", differencesIntroduction, "", "| Commands | Difference |", "|---|---|")
	for _, d := range redisdiff.Intended {
		write("| " + d.Commands + " | " + d.Text + " |")
	}
	write("", "## Not supported", "", "| Commands | Missing feature | Alternative |", "|---|---|---|")
	for _, f := range command.MissingFeatures {
		names := strings.NewReplacer(" ", ", ", "|", " ").Replace(strings.ToUpper(f.Commands))
		write("| " + names + " | " + strings.ToUpper(f.Name[:1]) + f.Name[1:] + " | " + escapeCell(f.Instead) + " |")
	}
	if err := out.Flush(); err != nil {
		fmt.Fprintln(os.Stderr, "commands: write the page:", err)
		os.Exit(1)
	}
}

const differencesIntroduction = `The tests compare every command with Redis 8.8: alone, in pipelines, transactions and scripts, with
client-side caching, as a restricted user, during a pause and on a full node. They allow only the following differences, apart from times,
random results and additional invalidations. [Differences from Redis](redis.md) also covers limits, concurrent clients and several nodes.`

// groups lists the COMMAND DOCS groups in page order.
var groups = []struct{ name, title string }{
	{"string", "Strings"}, {"bitmap", "Bitmaps"}, {"hash", "Hashes"}, {"list", "Lists"}, {"set", "Sets"}, {"sorted-set", "Sorted sets"},
	{"stream", "Streams"}, {"geo", "Geospatial"}, {"hyperloglog", "HyperLogLog"}, {"json", "JSON"}, {"search", "Search"},
	{"bf", "Bloom filters"},
	{"generic", "Keys"}, {"transactions", "Transactions"}, {"pubsub", "Pub/sub"}, {"connection", "Connection"}, {"server", "Server"},
	{"scripting", "Scripts"}, {"cluster", "Cluster"},
}

// modules lists the groups whose commands are described, because a user of plain Redis may not know them.
var modules = []string{"json", "search", "bf"}

// described lists the other commands that are described, because the documentation of Redis does not cover what they do here.
var described = []string{
	"ACL LOAD", "ACL SAVE", "ASKING", "CLIENT CAPA", "CLIENT NO-ORDER", "CLIENT NO-TOUCH", "CLUSTER SAVECONFIG", "DEBUG SPILL", "DELIFEQ",
	"HSETEX", "MODULE LIST", "PUBLISH", "READONLY", "READWRITE", "SCRIPT SHOW", "SENTINEL REPLICAS", "UNLINK",
}

// inIntroduction matches the notes that the introduction states for all commands.
var inIntroduction = regexp.MustCompile(regexp.QuoteMeta(command.AcrossSlots) + `|As in Redis \d+\.\d+\.`)

// entry is what the page says about a command or a subcommand.
type entry struct{ name, note string }

// entriesOf returns the commands of a group, sorted by name.
func entriesOf(group string) []entry {
	var entries []entry
	for _, s := range catalog.Commands.All() {
		if s.Group != group {
			continue
		}
		entries = append(entries, newEntry(group, s.Name, s))
		for _, sub := range s.Subcommands {
			entries = append(entries, newEntry(group, s.Name+" "+sub.Name, sub))
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return strings.Compare(a.name, b.name) })
	return entries
}

func newEntry(group, name string, s *command.Spec) entry {
	name = strings.ToUpper(name)
	note := inIntroduction.ReplaceAllString(s.Difference, "")
	if s.Flags&command.ClusterOnly != 0 && !strings.HasPrefix(note, "Always fails") {
		note = "Cluster port only. " + note
	}
	if slices.Contains(modules, group) || slices.Contains(described, name) {
		note = s.Summary + " " + note
		if s.Syntax != "" {
			name += " `" + s.Syntax + "`"
		}
	}
	return entry{name, strings.Join(strings.Fields(note), " ")}
}

// writeRows writes one row for all commands that have the same note. Those without a note come first.
func writeRows(write func(...string), entries []entry) {
	notes := []string{""}
	names := map[string][]string{}
	for _, e := range entries {
		if !slices.Contains(notes, e.note) {
			notes = append(notes, e.note)
		}
		names[e.note] = append(names[e.note], e.name)
	}
	for _, note := range notes {
		if len(names[note]) > 0 {
			write("| " + escapeCell(strings.Join(names[note], ", ")) + " | " + escapeCell(cmp.Or(note, "Supported.")) + " |")
		}
	}
}

// escapeCell escapes text for a Markdown table cell.
func escapeCell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
