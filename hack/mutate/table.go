package main

import (
	"fmt"
	"strings"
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
