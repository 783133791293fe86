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

const subcommandsHead = `
` + "`kvctl COMMAND --help`" + ` describes a command and its flags, with examples. These commands have subcommands:

| Command | Purpose |
|---|---|
`

// flagsPage renders the help text of each program, and a line for each kvctl command.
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
	out.WriteString(subcommandsHead)
	err := writeSubcommands(out, binDir)
	return out.String(), err
}

// writeSubcommands writes a row for each subcommand of a kvctl command.
func writeSubcommands(out *strings.Builder, binDir string) error {
	parents, err := commandsBelow(binDir)
	if err != nil {
		return err
	}
	for _, parent := range parents {
		text, err := help(binDir, "kvctl", parent.name)
		if err != nil {
			return err
		}
		if !strings.Contains(text, "\nAvailable Commands:") { // the completions of other commands are arguments
			continue
		}
		children, err := commandsBelow(binDir, parent.name)
		if err != nil {
			return err
		}
		for _, child := range children {
			fmt.Fprintf(out, "| `%s %s` | %s |\n", parent.name, child.name, cell(child.summary))
		}
	}
	return nil
}

type kvctlCommand struct{ name, summary string }

// commandsBelow returns the commands that shell completion offers after the given words.
func commandsBelow(binDir string, words ...string) ([]kvctlCommand, error) {
	completions, err := exec.Command(filepath.Join(binDir, "kvctl"), slices.Concat([]string{"__complete"}, words, []string{""})...).Output()
	if err != nil {
		return nil, fmt.Errorf("kvctl's commands: %w", err)
	}
	var commands []kvctlCommand
	for line := range strings.Lines(string(completions)) {
		name, summary, found := strings.Cut(line, "\t")
		if found && name != "help" && name != "completion" {
			commands = append(commands, kvctlCommand{name, summary})
		}
	}
	return commands, nil
}

func help(binDir, name string, arguments ...string) (string, error) {
	b, err := exec.Command(filepath.Join(binDir, name), append(arguments, "--help")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s --help: %w\n%s", name, err, b)
	}
	return strings.TrimSpace(string(b)), nil
}
