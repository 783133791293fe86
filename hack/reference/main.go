// Command reference generates docs/operate/kvcluster.md from the CRDs, docs/operate/flags.md from the --help output of the programs, and
// the tables of reasons in docs/operate/troubleshoot.md from package health.
//
//	go run ./hack/reference BIN     # the directory with kvnode, kvctl and manager
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: reference BIN")
		os.Exit(2)
	}
	fields, err := fieldsPage("config/crd/bases")
	flags, flagsErr := flagsPage(os.Args[1])
	reasons, reasonsErr := reasonsPage("docs/operate/troubleshoot.md")
	if err = errors.Join(err, flagsErr, reasonsErr); err == nil {
		err = errors.Join(write("kvcluster.md", fields), write("flags.md", flags), write("troubleshoot.md", reasons))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

func write(page, text string) error {
	return os.WriteFile(filepath.Join("docs", "operate", page), []byte(text), 0o644)
}
