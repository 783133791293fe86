// Command commands generates docs/use/commands.md from the command table and prints it.
package main

import (
	"bufio"
	"fmt"
	"os"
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
		writeGroup(write, g)
	}
	write("", "## Differences from Redis 8.8", "", differencesIntroduction, "", "| Commands | Difference |", "|---|---|")
	for _, d := range redisdiff.Intended {
		write("| " + d.Commands + " | " + d.Text + " |")
	}
	write("", "## Not supported", "", "| Commands | Missing feature | Alternative |", "|---|---|---|")
	for _, f := range command.MissingFeatures {
		names := strings.NewReplacer(" ", ", ", "|", " ").Replace(strings.ToUpper(f.Commands))
		write("| " + names + " | " + strings.ToUpper(f.Name[:1]) + f.Name[1:] + " | " + f.Instead + " |")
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

func writeGroup(write func(...string), g struct{ name, title string }) {
	var rows [][]string
	for _, s := range catalog.Commands.All() {
		if s.Group != g.name {
			continue
		}
		rows = append(rows, row(s.Name, s))
		for _, sub := range s.Subcommands {
			rows = append(rows, row(s.Name+" "+sub.Name, sub))
		}
	}
	if len(rows) == 0 {
		return
	}
	slices.SortFunc(rows, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	write("", "## "+g.title, "", "| Command | Since | Description | Differences from Redis |", "|---|---|---|---|")
	for _, r := range rows {
		write("| " + strings.Join(r, " | ") + " |")
	}
}

func row(name string, s *command.Spec) []string {
	difference := s.Difference
	if s.Flags&command.ClusterOnly != 0 && !strings.HasPrefix(difference, "Always fails") {
		difference = strings.TrimSpace("Cluster port only. " + difference)
	}
	full := strings.ToUpper(name)
	if s.Syntax != "" {
		full += " `" + escapeCell(s.Syntax) + "`"
	}
	return []string{full, s.Since, escapeCell(s.Summary), escapeCell(difference)}
}

// escapeCell escapes text for a Markdown table cell.
func escapeCell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
