package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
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

// tryAlone is like try, in a build with only this mutant.
func (m *mutant) tryAlone(ctx context.Context) (result, error) {
	content, err := m.apply(".")
	if err != nil {
		return result{}, err
	}
	b, err := newBuild(map[string]string{m.file: content})
	if err != nil {
		return result{}, err
	}
	defer b.overlay.remove()
	return m.try(ctx, b)
}

// try runs the mutant's killers until one of them fails: first as make test runs them, and then at their full length.
func (m *mutant) try(ctx context.Context, b *build) (result, error) {
	r, err := m.runKillers(ctx, b, false)
	if err != nil || r.killer != "" {
		return r, err
	}
	return m.runKillers(ctx, b, true)
}

func (m *mutant) runKillers(ctx context.Context, b *build, long bool) (result, error) {
	r := result{mutant: m, long: long}
	for _, k := range m.killers {
		binary, err := b.testBinary(ctx, k.dir)
		if err != nil {
			return r, err
		}
		cmd := exec.CommandContext(ctx, binary, "-test.failfast", "-test.v", "-test.timeout", testTimeout, "-test.run", k.tests)
		cmd.Dir, cmd.Env = k.dir, append(os.Environ(), mutantVariable+"="+m.name, "RINGKV_LONG=0")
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
			return r, fmt.Errorf("run the tests: %w", err)
		}
		if r.killer = failingTest(string(out)); r.killer == "" {
			return r, fmt.Errorf("no test failed, but their process did:\n%s", out)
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
