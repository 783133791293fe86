package health

import (
	"path"
	"regexp"
	"strings"
)

// Commands has what the commands in advice need to reach a cluster.
type Commands struct {
	// Program replaces "PROGRAM ", as in "kubectl kv -n shop ". It is empty in kvctl's shell.
	Program string
	// Namespace completes KUBECTL, and Object replaces OBJECT, as in "kvcluster/demo". Both are empty outside Kubernetes.
	Namespace, Object string
}

// Expand replaces the placeholders in text.
func (c Commands) Expand(text string) string {
	return strings.NewReplacer("PROGRAM ", c.Program, "KUBECTL", "kubectl -n "+c.Namespace, "OBJECT", c.Object).Replace(text)
}

// Advice returns the advice for a reason as plain text, or "". If several tables have the reason, preferred selects one.
func (c Commands) Advice(reason string, preferred ...Table) string {
	row := lookup(reason, preferred...)
	if row == nil {
		return ""
	}
	advice := row.Advice
	switch {
	case c.Object == "" && row.Local != "":
		advice = row.Local
	case c.Object != "" && row.Kubectl != "":
		advice += ": KUBECTL " + row.Kubectl
	}
	return c.Expand(plainText(advice))
}

var markdownLink = regexp.MustCompile(`\[([^]]+)\]\(([^)]+)\)`)

// plainText converts a Row's Markdown for a terminal. The targets of links follow at the end.
func plainText(markdown string) string {
	var pages []string
	for _, link := range markdownLink.FindAllStringSubmatch(markdown, -1) {
		pages = append(pages, path.Join("docs/operate", link[2]))
	}
	text := strings.ReplaceAll(markdownLink.ReplaceAllString(markdown, "$1"), "`", "")
	if len(pages) == 0 {
		return text
	}
	return text + "; see ringkv's " + strings.Join(pages, " and ")
}
