package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const flagsHead = `# Command-line reference

` + "`make generate`" + ` generates this page from the ` + "`--help`" + ` output of each program.
`

// flagsPage renders the help text of each program and each kvctl command.
func flagsPage(binDir string) (string, error) {
	out := new(strings.Builder)
	out.WriteString(flagsHead)
	for _, p := range []struct{ name, title string }{
		{"kvnode", "kvnode, a node"}, {"manager", "manager, the operator"}, {"kvctl", "kvctl, also `kubectl kv`"},
	} {
		text, err := help(binDir, p.name)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(out, "\n## %s\n\n```text\n%s\n```\n", p.title, text)
	}
	if err := writeSubcommands(out, binDir, nil); err != nil {
		return "", err
	}
	return out.String(), nil
}

// writeSubcommands renders the help text of the kvctl commands below parent, down to the second level.
func writeSubcommands(out *strings.Builder, binDir string, parent []string) error {
	commands, err := exec.Command(filepath.Join(binDir, "kvctl"), slices.Concat([]string{"__complete"}, parent, []string{""})...).Output()
	if err != nil {
		return fmt.Errorf("kvctl's commands: %w", err)
	}
	for line := range strings.Lines(string(commands)) {
		name, _, found := strings.Cut(line, "\t")
		if !found || name == "help" || name == "completion" {
			continue
		}
		path := slices.Concat(parent, []string{name})
		text, err := help(binDir, "kvctl", path...)
		if err != nil {
			return err
		}
		text, _, _ = strings.Cut(text, "\nGlobal Flags:") // already listed under kvctl
		fmt.Fprintf(out, "\n### kvctl %s\n\n```text\n%s\n```\n", strings.Join(path, " "), strings.TrimSpace(text))
		if len(parent) == 0 && strings.Contains(text, "\nAvailable Commands:") {
			if err := writeSubcommands(out, binDir, path); err != nil {
				return err
			}
		}
	}
	return nil
}

func help(binDir, name string, arguments ...string) (string, error) {
	b, err := exec.Command(filepath.Join(binDir, name), append(arguments, "--help")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s --help: %w\n%s", name, err, b)
	}
	return strings.TrimSpace(string(b)), nil
}
