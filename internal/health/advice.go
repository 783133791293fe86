package health

import (
	"cmp"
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

	subject Subject
}

// Subject is what a finding is about. Each field replaces its name in capitals, unless it is empty.
type Subject struct{ Node, Machine, Claim, User, Count, Rules string }

// About returns the commands for advice about a subject.
func (c Commands) About(s Subject) Commands {
	c.subject = s
	return c
}

// Commands that errors suggest too.
const (
	// OutOfServiceCommand tells Kubernetes that a machine is shut down, so that it deletes the pods and detaches the volumes there.
	OutOfServiceCommand = "kubectl taint node MACHINE node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
	// RequirePasswordCommand sets spec.access.
	RequirePasswordCommand = `KUBECTL patch OBJECT --type=merge --patch='{"spec":{"access":{}}}'`
)

// Expand replaces the placeholders in text.
func (c Commands) Expand(text string) string {
	s := c.subject
	return strings.NewReplacer(
		"PROGRAM ", c.Program, "KUBECTL", "kubectl -n "+c.Namespace, "OBJECT", c.Object,
		"NODE", cmp.Or(s.Node, "NODE"), "MACHINE", cmp.Or(s.Machine, "MACHINE"), "CLAIM", cmp.Or(s.Claim, "CLAIM"),
		"USER", cmp.Or(s.User, "USER"), "COUNT", cmp.Or(s.Count, "COUNT"), "RULES", cmp.Or(s.Rules, "RULES"),
	).Replace(text)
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

// Advise returns f with the advice for its situation or reason.
func (c Commands) Advise(f Finding) Finding {
	f.Advice = c.Advice(cmp.Or(f.Situation, f.Reason))
	return f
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
