package doctor

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// connectGrace is how long a node that has just started may take to connect to its peers.
const connectGrace = 10 * time.Second

// checkLinks reports running nodes that are not connected to each other.
func (ch *checker) checkLinks() {
	var pairs []string
	cause := ""
	for _, link := range ch.brokenLinks() {
		pairs = append(pairs, link.String())
		if cause == "" && link.Error != "" {
			cause = "; " + link.From + " reports: " + link.Error
		}
	}
	if len(pairs) > 0 {
		ch.problem(advice["NodesDisconnected"], "running nodes cannot reach each other, so the loss of another may cost the quorum: %s%s",
			joinNames(pairs), cause)
	}
}

func (ch *checker) brokenLinks() []cluster.BrokenLink {
	var nodes []*cluster.NodeStatus
	for i := range ch.o.Nodes {
		if s := ch.o.Nodes[i].Status; s != nil && ch.o.At.Sub(time.UnixMilli(int64(s.Started))).Abs() > connectGrace {
			nodes = append(nodes, s)
		}
	}
	return cluster.BrokenLinks(nodes)
}
