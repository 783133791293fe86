package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"unicode"

	"github.com/ringkv/ringkv/internal/health"
)

// column is a column of a table of reasons.
type column struct {
	title string
	cell  func(health.Row) string
}

var manualCommands = health.Commands{Program: "kubectl kv ", Namespace: "NAMESPACE", Object: "kvcluster/NAME"}

var (
	conditionColumn = column{"Condition", func(r health.Row) string { return "`" + r.Condition + "`" }}
	reasonColumn    = column{"Reason", func(r health.Row) string {
		return "`" + strings.Join(append([]string{r.Reason}, r.Also...), "`, `") + "`"
	}}
	meaningColumn = column{"Meaning", func(r health.Row) string { return r.Meaning }}
	adviceColumn  = column{"What to do", func(r health.Row) string {
		advice := manualCommands.Expand(cmp.Or(r.Advice, "follow the message"))
		if strings.HasPrefix(advice, "`") { // a command
			return advice
		}
		end := strings.IndexFunc(advice, unicode.IsLetter) + 1 // the advice may begin with a link
		return strings.ToUpper(advice[:end]) + advice[end:]
	}}
)

// reasonsPage returns the page in file with the current tables of reasons after their marks. The rest is written by hand.
func reasonsPage(file string) (string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	page := string(b)
	for name, table := range map[string]string{
		"Problems":    renderReasons(health.Problems, reasonColumn, meaningColumn, adviceColumn),
		"Notices":     renderReasons(health.Notices, conditionColumn, reasonColumn, meaningColumn, adviceColumn),
		"Unprotected": renderReasons(health.Unprotected, reasonColumn, meaningColumn, adviceColumn),
		"Normal":      renderReasons(health.Normal, reasonColumn, meaningColumn),
		"Backups":     renderReasons(health.Backups, reasonColumn, adviceColumn),
		"Restores":    renderReasons(health.Restores, reasonColumn, adviceColumn),
		"Standbys":    renderReasons(health.Standbys, reasonColumn, meaningColumn, adviceColumn),
		"Situations":  renderReasons(health.Situations, meaningColumn, adviceColumn),
	} {
		mark := "<!-- generated: health." + name + " -->\n\n"
		before, rest, _ := strings.Cut(page, mark)
		_, after, ok := strings.Cut(rest, "|\n\n")
		if !ok {
			return "", fmt.Errorf("%s has no table after the mark %q", file, mark)
		}
		page = before + mark + table + "\n" + after
	}
	return page, nil
}

func renderReasons(table health.Table, columns ...column) string {
	out := new(strings.Builder)
	for _, c := range columns {
		fmt.Fprintf(out, "| %s ", c.title)
	}
	fmt.Fprintf(out, "|\n%s|\n", strings.Repeat("|---", len(columns)))
	for _, row := range table {
		for _, c := range columns {
			fmt.Fprintf(out, "| %s ", c.cell(row))
		}
		out.WriteString("|\n")
	}
	return out.String()
}
