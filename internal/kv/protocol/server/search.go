package server

import (
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

var _ httpapi.SearchBackend = (*historyNode)(nil)

// IndexService implements httpapi.SearchBackend.
func (n *historyNode) IndexService() indexapi.Service { return n.Indexes() }
