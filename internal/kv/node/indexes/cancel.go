package indexes

import (
	"encoding/binary"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// cancelRequest is the name of the peer request RINGKV.CANCELSEARCH id, where id is the 8 bytes of an earlier request's. It has no reply.
const cancelRequest = "RINGKV.CANCELSEARCH"

func encodeCancel(id uint64) [][]byte {
	return [][]byte{[]byte(cancelRequest), binary.BigEndian.AppendUint64(nil, id)}
}

// remoteClients has a client for each request of a peer that is being served. It disconnects when the peer no longer waits.
type remoteClients struct {
	mu        sync.Mutex
	byRequest map[remoteRequest]*command.Client
}

type remoteRequest struct {
	from cluster.NodeID
	id   uint64
}

// add returns the client of a request, and a function to call when it has been served.
func (rc *remoteClients) add(from cluster.NodeID, id uint64) (client *command.Client, remove func()) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if rc.byRequest == nil {
		rc.byRequest = map[remoteRequest]*command.Client{}
	}
	request := remoteRequest{from, id}
	rc.byRequest[request] = &command.Client{}
	return rc.byRequest[request], func() {
		rc.mu.Lock()
		defer rc.mu.Unlock()
		delete(rc.byRequest, request)
	}
}

// handleCancel is the peer.Handler of cancelRequest.
func (rc *remoteClients) handleCancel(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if len(req.Args) != 2 || len(req.Args[1]) != 8 {
		return false
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if client := rc.byRequest[remoteRequest{from, binary.BigEndian.Uint64(req.Args[1])}]; client != nil {
		client.Disconnect()
	}
	return true
}

func (rc *remoteClients) disconnectAll(from cluster.NodeID) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	for request, client := range rc.byRequest {
		if request.from == from {
			client.Disconnect()
		}
	}
}
