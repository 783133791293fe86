package main

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	root   = "../.."
	module = "github.com/ringkv/ringkv"
)

// TestMutantsApplyAndTypeCheck keeps the mutants in sync with the code. The slower `make mutate` checks that the tests
// detect them.
func TestMutantsApplyAndTypeCheck(t *testing.T) {
	var all []*mutant
	names := map[string]bool{}
	for i, m := range mutants {
		require.False(t, names[m.name], "duplicate mutant name %s", m.name)
		names[m.name] = true
		require.NotEqual(t, m.old, m.new, m.name)
		_, err := m.apply(root)
		if assert.NoError(t, err, m.name) {
			all = append(all, &mutants[i])
		}
	}
	files, unswitched, err := switchedFiles(root, all)
	require.NoError(t, err)
	c := newChecker(t)
	for file, content := range files {
		assert.NoError(t, c.check(file, content))
	}
	for _, m := range unswitched {
		content, err := m.apply(root)
		require.NoError(t, err)
		assert.NoError(t, c.check(m.file, content), m.name)
	}
}

func TestTypeCheckRejectsABrokenMutant(t *testing.T) {
	m := mutants[0]
	m.new += " + undefinedName"
	content, err := m.apply(root)
	require.NoError(t, err)
	require.Error(t, newChecker(t).check(m.file, content))
}

func TestKillersNameExistingTests(t *testing.T) {
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	tests := map[string][]string{}
	for _, m := range mutants {
		require.NotEmpty(t, m.killers, m.name)
		for _, k := range m.killers {
			if tests[k.dir] == nil {
				files, err := filepath.Glob(filepath.Join(root, k.dir, "*_test.go"))
				require.NoError(t, err)
				for _, file := range files {
					b, err := os.ReadFile(file)
					require.NoError(t, err)
					for _, match := range declaration.FindAllSubmatch(b, -1) {
						tests[k.dir] = append(tests[k.dir], string(match[1]))
					}
				}
			}
			topLevel, _, _ := strings.Cut(k.tests, "/")
			require.True(t, slices.ContainsFunc(tests[k.dir], regexp.MustCompile(topLevel).MatchString),
				"%s: no test of %s matches %s", m.name, k.dir, k.tests)
		}
	}
}

// checker type-checks a mutated package against the compiled form of its unmodified dependencies. That takes
// milliseconds, where building a mutant takes seconds.
type checker struct {
	fileSet  *token.FileSet
	importer types.Importer
	sources  map[string][]string // file names by import path
	parsed   map[string]*ast.File
}

func newChecker(t *testing.T) *checker {
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}}\t{{.Export}}\t{{join .GoFiles \" \"}}"}
	for _, m := range mutants {
		args = append(args, path.Join(module, path.Dir(m.file)))
	}
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	require.NoError(t, err)

	c := &checker{fileSet: token.NewFileSet(), sources: map[string][]string{}, parsed: map[string]*ast.File{}}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(line, "\t")
		exports[fields[0]], c.sources[fields[0]] = fields[1], strings.Fields(fields[2])
	}
	c.importer = importer.ForCompiler(c.fileSet, "gc", func(importPath string) (io.ReadCloser, error) {
		return os.Open(exports[importPath])
	})
	return c
}

// check type-checks the package of file, with content in place of the file's own.
func (c *checker) check(file, content string) error {
	mutated, err := parser.ParseFile(c.fileSet, file, content, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	files, importPath := []*ast.File{mutated}, path.Join(module, path.Dir(file))
	for _, name := range c.sources[importPath] {
		if name == path.Base(file) {
			continue
		}
		name = filepath.Join(root, path.Dir(file), name)
		if c.parsed[name] == nil {
			if c.parsed[name], err = parser.ParseFile(c.fileSet, name, nil, parser.SkipObjectResolution); err != nil {
				return err
			}
		}
		files = append(files, c.parsed[name])
	}
	_, err = (&types.Config{Importer: c.importer}).Check(importPath, c.fileSet, files, nil)
	return err
}

func TestFailingTestName(t *testing.T) {
	for out, want := range map[string]string{
		"=== RUN   TestA\n--- PASS: TestA\n=== RUN   TestB\n    --- FAIL: TestB/case (0.01s)\n": "TestB",
		"=== RUN   TestA\n=== RUN   TestA/x\npanic: boom\n\ngoroutine 1":                        "TestA",
		"# pkg\n./x.go:3: undefined: y\nFAIL\tpkg [build failed]\n":                             "",
	} {
		require.Equal(t, want, failingTest(out))
	}
}
