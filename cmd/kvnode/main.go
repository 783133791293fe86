// Command kvnode runs one node of a ringkv cluster, or a standalone single-node cluster.
package main

import "github.com/ringkv/ringkv/internal/kvnode"

func main() { kvnode.Main() }
