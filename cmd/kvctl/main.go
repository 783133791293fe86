// Command kvctl manages ringkv clusters. It runs local clusters, inspects and changes clusters locally and in
// Kubernetes, generates load, and examines write-ahead logs. When invoked as kubectl-kv, it acts as a kubectl plugin.
package main

import (
	"os"
	"path/filepath"

	"github.com/ringkv/ringkv/internal/kvctl/cli"
	"github.com/ringkv/ringkv/internal/kvnode"
)

func main() {
	if filepath.Base(os.Args[0]) == kvnode.Name { // local clusters run kvctl as kvnode if that binary is missing
		kvnode.Main()
		return
	}
	cli.Main()
}
