package compat

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

var (
	comparedBinary = flag.String("kvnode", "", "another kvnode to compare with Redis in contexts, conversations and scaling")
	comparedNodes  = flag.Int("nodes", 1, "nodes of the clusters that are compared with Redis in contexts and conversations")
)

// eachLayout runs a parallel subtest with one partition and with 16, where some keys are in key groups. The default is one node,
// because a leader change may lose events.
func eachLayout(t *testing.T, test func(t *testing.T, address string)) {
	for _, partitions := range []int{1, 16} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			t.Parallel()
			cluster := startDedicatedCluster(t, func(o *localcluster.Options) {
				o.Nodes, o.Partitions, o.Binary = *comparedNodes, partitions, cmp.Or(*comparedBinary, o.Binary)
				if partitions > 1 && *comparedBinary == "" {
					o.KeyGroups = []string{"*:1", "side1"} // each such key is a group, with a stored name of its own and the usual slot
				}
			})
			defer reportCrashes(t, cluster.dir)
			test(t, cluster.address)
		})
	}
}

// reportCrashes fails the test if a node of the cluster in dir has crashed. The cluster restarts it, which could hide that.
func reportCrashes(t *testing.T, dir string) {
	logs, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))
	assert.NotEmpty(t, logs)
	for _, name := range logs {
		text, _ := os.ReadFile(name)
		if crash := regexp.MustCompile(`(?ms)^(panic|fatal error): .*`).Find(text); crash != nil {
			t.Errorf("%s:\n%.3000s", name, crash)
		}
	}
}

// startReference runs the Redis with which they are compared. It checks timeouts often, so that short ones end soon.
func startReference(t *testing.T) string { return redis88.start(t, "--hz", "500").address }
