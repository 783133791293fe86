// Package client is the Go client for ringkv.
//
//	c, err := client.New("demo:8080")
//	version, err := c.Put(ctx, "greeting", []byte("hello"))
//	item, err := c.Get(ctx, "greeting")
//
// A [Client] discovers the cluster from any node and sends each call to the leader of the key's partition. If the
// leader is unreachable, it tries another node, because every node serves every key.
//
// Calls are retried on other nodes until the context ends, or for 10 seconds if the context has no deadline. Every
// write carries a random idempotency key, so a retry does not execute it twice, even if the connection broke after the
// request was sent. Nodes remember these keys for a limited time, so such retries end after two minutes.
//
// A write that runs out of time fails with [ErrOutcomeUnknown] if it may have been executed, and with [ErrUnavailable]
// if it was not.
//
// Use [NewWithOptions] to configure TLS, credentials, the timeout and the database.
package client
