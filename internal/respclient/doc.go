// Package respclient is a minimal RESP2 client for ringkv's tools. It uses one connection from one goroutine and has no
// retries, redirects or hidden state, so the server receives exactly the commands that the caller sends.
package respclient
