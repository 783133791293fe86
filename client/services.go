package client

import (
	"sync"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// serviceConstructor creates a generated client.
type serviceConstructor[S any] func(connect.HTTPClient, string, ...connect.ClientOption) S

// services keeps the generated clients. Creating one sets up all its methods, which takes longer than a call.
type services struct {
	mu      sync.Mutex
	created map[any]any // by serviceKey
}

type serviceKey[S any] struct {
	address string
	longest int
}

// maxServices bounds what is kept for the addresses of nodes that have left.
const maxServices = 1024

// at returns a client for one node that accepts responses of up to longest bytes.
func (newService serviceConstructor[S]) at(c *Client, address string, longest int) S {
	s, key := c.services, serviceKey[S]{address, longest}
	s.mu.Lock()
	defer s.mu.Unlock()
	if service, ok := s.created[key].(S); ok {
		return service
	}
	if len(s.created) == maxServices {
		clear(s.created)
	}
	service := newService(c.rpc, c.scheme+"://"+address, connect.WithReadMaxBytes(longest), c.interceptors)
	s.created[key] = service
	return service
}

// service is serviceConstructor.at for the KV service.
func (c *Client) service(address string, longest int) kvv1connect.KVClient {
	return serviceConstructor[kvv1connect.KVClient](kvv1connect.NewKVClient).at(c, address, longest)
}
