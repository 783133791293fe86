package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// frameworks lists the applications that need JSON documents and search. No Redis server that the tests can install has those.
var frameworks = []application{
	{"Redis OM", 0, npm("redis-om.js")},
	{"LangChain", 0, npm("langchain.js")},
	{"LangGraph", 0, npm("langgraph.js")},
	{"RedisVL", 0, conda("vectors.py", "redisvl=0.16.0")},
}

// conda runs a Python file from the applications directory with a package from conda-forge, which it installs once.
func conda(file, pinned string) func(*testing.T, string) runningApplication {
	return func(t *testing.T, url string) runningApplication {
		var problem strings.Builder
		install := exec.CommandContext(t.Context(), "../../hack/conda", pinned)
		install.Stderr = &problem
		program, err := install.Output()
		if err != nil {
			skipMissing(t, "%s is not installed: %s", pinned, &problem)
		}
		return startScripted(t, url, "applications", filepath.Join(filepath.Dir(string(program)), "python"), file)
	}
}

func TestSearchFrameworksRunUnchanged(t *testing.T) {
	for _, partitions := range []int{1, 16} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			address := startPartitioned(t, partitions).address
			c := startApplications(t, address, frameworks)
			c.runRounds(singleRound)
			c.closeAndCheck(t)
			t.Run("LangGraph's validation", func(t *testing.T) { validateCheckpoints(t, address) })
		})
	}
}

// validateCheckpoints runs js/checkpoints.test.js, which flushes database 0.
func validateCheckpoints(t *testing.T, address string) {
	const file = "checkpoints.test.js"
	root := npmRoot(t)
	source, err := os.ReadFile(filepath.Join("js", file))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(root, file), source, 0o600)) // imports resolve relative to the file
	vitest := exec.CommandContext(t.Context(), filepath.Join(root, "node_modules/.bin/vitest"), "run", "--globals", "--testTimeout=60000",
		"--hookTimeout=60000", file)
	vitest.Dir, vitest.Env = root, append(os.Environ(), "REDIS_URL=redis://"+address, "NO_COLOR=1")
	out, err := vitest.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
