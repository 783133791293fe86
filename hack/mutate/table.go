package main

import (
	"fmt"
	"os"
	"strings"
)

// The markers that delimit the table in the page.
const (
	tableBegins = "<!-- mutants: made by make generate -->\n"
	tableEnds   = "<!-- end of mutants -->\n"
)

// table renders the mutants as a Markdown table.
func table(mutants []mutant) string {
	var b strings.Builder
	fmt.Fprintln(&b, "| Mutant | Violated invariant | Detected by |\n|---|---|---|")
	for _, m := range mutants {
		var killers []string
		for _, k := range m.killers {
			dirName := "`" + strings.TrimPrefix(k.dir, "./") + "`"
			if k.tests != "." {
				dirName = "`" + k.tests + "` in " + dirName
			}
			killers = append(killers, dirName)
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", m.name, m.breaks, strings.ReplaceAll(strings.Join(killers, ", or "), "|", `\|`))
	}
	return b.String()
}

// writeTable replaces the table in a page.
func writeTable(page string, mutants []mutant) error {
	b, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	before, rest, begins := strings.Cut(string(b), tableBegins)
	_, after, ends := strings.Cut(rest, tableEnds)
	if !begins || !ends {
		return fmt.Errorf("%s lacks the markers %s and %s", page, strings.TrimSpace(tableBegins), strings.TrimSpace(tableEnds))
	}
	return os.WriteFile(page, []byte(before+tableBegins+table(mutants)+tableEnds+after), 0o644)
}
