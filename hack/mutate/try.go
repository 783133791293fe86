package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// result is the outcome of testing a mutant.
type result struct {
	*mutant
	killer string // the test that detected it; "" if it survived
	dir    string // package directory of that test
	long   bool   // the test detected it only at its full length; see test/long
}

func (r result) String() string {
	if r.killer == "" {
		return "LIVES: " + r.breaks
	}
	if r.long {
		return "killed by " + r.killer + " in " + r.dir + ", but only at full length"
	}
	return "killed by " + r.killer + " in " + r.dir
}

// testTimeout stops a test that a mutant causes to hang.
const testTimeout = "5m"

// try runs the mutant's killers until one of them fails: first as make test runs them, and then at their full length.
func (m *mutant) try(ctx context.Context, root string) (result, error) {
	r := result{mutant: m}
	content, err := m.apply(root)
	if err != nil {
		return r, err
	}
	o, err := newOverlay()
	if err != nil {
		return r, err
	}
	defer o.remove()
	if err := o.replace(filepath.Join(root, m.file), content); err != nil {
		return r, err
	}
	changed, err := o.flag()
	if err != nil {
		return r, err
	}
	if r, err = m.runKillers(ctx, root, changed, false); err != nil || r.killer != "" {
		return r, err
	}
	return m.runKillers(ctx, root, changed, true)
}

func (m *mutant) runKillers(ctx context.Context, root, overlayFlag string, long bool) (result, error) {
	r := result{mutant: m, long: long}
	for _, k := range m.killers {
		cmd := exec.CommandContext(ctx, "go", "test", overlayFlag, "-vet=off", "-count=1", "-failfast", "-v", "-timeout", testTimeout,
			"-run", k.tests, k.dir)
		cmd.Dir, cmd.Env = root, append(os.Environ(), "RINGKV_LONG=0")
		if long {
			cmd.Env = append(cmd.Env, "RINGKV_LONG=1")
		}
		out, err := cmd.CombinedOutput()
		var failed *exec.ExitError
		switch {
		case ctx.Err() != nil:
			return r, ctx.Err()
		case err == nil && !strings.Contains(string(out), "=== RUN"):
			return r, fmt.Errorf("no test of %s matches %s", k.dir, k.tests)
		case err == nil:
			continue
		case !errors.As(err, &failed):
			return r, fmt.Errorf("run go test: %w", err)
		}
		if r.killer = failingTest(string(out)); r.killer == "" {
			return r, fmt.Errorf("no test failed, but go test did:\n%s", out)
		}
		r.dir = strings.TrimPrefix(k.dir, "./")
		return r, nil
	}
	return r, nil
}

var (
	failure = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)
	crash   = regexp.MustCompile(`(?m)^(panic|fatal error): `)
	started = regexp.MustCompile(`(?m)^=== RUN\s+(\S+)`)
)

// failingTest returns the test that failed or was running when the process died. It returns "" if the output names
// none, as after a compile error.
func failingTest(out string) string {
	if f := failure.FindStringSubmatch(out); f != nil {
		test, _, _ := strings.Cut(f[1], "/")
		return test
	}
	if at := crash.FindStringIndex(out); at != nil {
		if all := started.FindAllStringSubmatch(out[:at[0]], -1); len(all) > 0 {
			test, _, _ := strings.Cut(all[len(all)-1][1], "/")
			return test
		}
	}
	return ""
}
