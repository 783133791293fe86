// Package need lets a test depend on software other than Go, git and make. Where the software is missing, the test
// is skipped with a line that says what to install. If the environment variable CI is set, the test fails instead.
package need

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Program returns the path of a program. debianPackage is the package that installs it.
func Program(t testing.TB, name, debianPackage string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, "%s is not installed: install the Debian package %s, or your system's equivalent", name, debianPackage)
	}
	return path
}

// Python returns the path of a Python interpreter that can import a module. debianPackage is the package that installs the module.
func Python(t testing.TB, module, debianPackage string) string {
	t.Helper()
	// Debian's packages are installed for Debian's interpreter, which may not be the first in PATH.
	for _, name := range []string{"/usr/bin/python3", "python3"} {
		if path, err := exec.LookPath(name); err == nil && exec.Command(path, "-c", "import "+module).Run() == nil {
			return path
		}
	}
	Missing(t, "Python 3 with the module %s is not installed: install the Debian package %s, or the module with pip", module, debianPackage)
	return ""
}

// Missing skips a test whose dependency is missing, or fails it in CI. The message should say what to install.
func Missing(t testing.TB, format string, args ...any) {
	t.Helper()
	message := fmt.Sprintf(format, args...)
	if ci := os.Getenv("CI"); ci != "" && ci != "false" && ci != "0" {
		t.Fatalf("%s (CI is set, so the test is not skipped)", message)
	}
	if err := report("skipped " + t.Name() + ": " + message); err != nil {
		t.Error(err)
	}
	t.Skip(message)
}

// report appends a line to the file that make test prints at its end, because go test shows skipped tests only with -v.
func report(line string) error {
	name := os.Getenv("RINGKV_SKIPPED")
	if name == "" {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}
