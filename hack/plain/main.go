// Command plain reports dense statements in the Go files of the repository: see denseForms.
//
//	go run ./hack/plain COMMIT
//
// It passes every line that COMMIT already has, in any file. Old code thus needs no rewrite, even when it moves, but a line must follow the
// rules once someone changes it.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: plain COMMIT")
		os.Exit(2)
	}
	findings, err := checkRepository(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "plain:", err)
		os.Exit(2)
	}
	for _, f := range findings {
		fmt.Printf("%s: %s\n", f.position, f.advice)
	}
	if len(findings) > 0 {
		os.Exit(1)
	}
}

// checkRepository returns the findings in the working tree whose lines the commit does not have.
func checkRepository(commit string) ([]finding, error) {
	old, err := linesAt(commit)
	if err != nil {
		return nil, err
	}
	names, err := git("ls-files", "--cached", "--others", "--exclude-standard", "--", "*.go", ":!*/testdata/*")
	if err != nil {
		return nil, err
	}
	var findings []finding
	for name := range strings.FieldsSeq(names) {
		source, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) { // deleted, but not yet committed
			continue
		}
		if err != nil {
			return nil, err
		}
		found, err := denseForms(name, string(source))
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			if !old[f.line] {
				findings = append(findings, f)
			}
		}
	}
	return findings, nil
}

// linesAt returns the lines of Go that a commit has, without their indentation.
func linesAt(commit string) (map[string]bool, error) {
	text, err := git("grep", "-h", "--no-line-number", "--no-color", "", commit, "--", "*.go")
	if err != nil {
		return nil, fmt.Errorf("%w (in a shallow clone, run `git fetch --unshallow`)", err)
	}
	lines := map[string]bool{}
	for line := range strings.Lines(text) {
		lines[strings.TrimSpace(line)] = true
	}
	return lines, nil
}

func git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return string(out), nil
}
