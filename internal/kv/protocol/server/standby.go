package server

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

func newStandbyManager(n *node.Node, backups *manager.Manager, o *Options) *standby.Manager {
	return standby.NewManager(standby.Options{
		Host: n.Role(), Access: n.Origin().Access(), Backups: backups, Now: n.Time().Now, Logger: o.Logger, BeforeWrite: o.BeforeStandbyWrite,
		Dial: func(m *cluster.Map, member *cluster.Member) standby.Peer {
			return backups.Remote(m, member).(admin.Peer)
		},
	})
}

// disconnectDelays are the times after a demotion at which clients are disconnected, so that they look for the primary again. A load
// balancer may need a while to learn of it.
var disconnectDelays = []time.Duration{time.Second, 10 * time.Second, 30 * time.Second}

func (s *Server) disconnectWhenDemoted(n *node.Node) {
	n.Role().OnDemoted(func() {
		for _, delay := range disconnectDelays {
			time.AfterFunc(delay, func() {
				if n.IsStandby() {
					s.RESP.DisconnectWriters()
				}
			})
		}
	})
}
