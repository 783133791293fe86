package localcluster

import (
	"fmt"
	"os"
	"path/filepath"
)

// nodeIdentityFile is in the data directory of every kvnode.
const nodeIdentityFile = "node.json"

// checkNotNodeDir returns an error if dir holds the data of a kvnode and no cluster. A cluster started there would be a new, empty one.
func checkNotNodeDir(dir string) error {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	if !has(nodeIdentityFile) || has(stateFile) {
		return nil
	}
	return fmt.Errorf("%s is the data directory of one node: for a single server, run the kvctl coordinate command that kvnode prints "+
		"at startup and use --dir %s; otherwise, use the directory of the cluster's coordinator", dir, filepath.Join(dir, "coordinator"))
}
