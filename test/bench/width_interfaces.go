//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/test/width"
)

const interfacesSuite = "interfaces"

// apiSuite is the data for the interfaces.
var apiSuite = &width.Suite{
	Name: interfacesSuite, Unit: "bytes", Sizes: []width.Size{{Min: 50, Max: 200, Keys: 1000}, {Min: 256 << 10, Max: 1 << 20, Keys: 12}},
	Setup: func(int) [][]string {
		return [][]string{strings.Fields("FT.CREATE items ON JSON PREFIX 1 json: SCHEMA $.kind AS kind TAG")}
	},
	Data: `SET <k> <v> ; JSON.SET json:<k> $ {"kind":"bike","text":"<v>"}`,
}

// apiOperation is one piece of work in each interface. It has no HTTP form if method is empty.
type apiOperation struct {
	name               string
	resp               width.Case
	method, path, body string
	grpc, client       func() error
}

// apiClients has a client for each interface of one node.
type apiClients struct {
	base      string
	http      *http.Client
	kv        kvv1connect.KVClient
	documents kvv1connect.DocumentsClient
	indexes   kvv1connect.IndexesClient
	client    *client.Client
}

func newAPIClients(address string) (c apiClients, err error) {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	http2 := &http.Client{Transport: &http.Transport{Protocols: &protocols}}
	c.base, c.http = "http://"+address, &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: width.Clients, DisableCompression: true}}
	options := connect.WithGRPC()
	c.kv = kvv1connect.NewKVClient(http2, c.base, options)
	c.documents = kvv1connect.NewDocumentsClient(http2, c.base, options)
	c.indexes = kvv1connect.NewIndexesClient(http2, c.base, options)
	c.client, err = client.New(address)
	return c, err
}

func errorOf[T any](_ T, err error) error { return err }

// operations returns the operations on values of that size.
func (c apiClients) operations(ctx context.Context, size int) []apiOperation {
	const key, document = "k:0", "json:k:0"
	value := []byte(strings.Repeat("x", size))
	batch := func(operation func(key []byte) *kvv1.Operation, step func(key string) client.Operation) (grpc, own func() error) {
		request, steps := new(kvv1.BatchRequest), []client.Operation{}
		for i := range 10 {
			name := "k:" + strconv.Itoa(i)
			request.Operations = append(request.Operations, operation([]byte(name)))
			steps = append(steps, step(name))
		}
		return func() error { return errorOf(c.kv.Batch(ctx, request)) }, func() error { return errorOf(c.client.Batch(ctx, steps...)) }
	}
	getAll, putAll := apiOperation{name: "get ten keys", resp: "MGET ( <k> )"}, apiOperation{name: "put ten keys", resp: "MSET ( <k> <v> )"}
	getAll.grpc, getAll.client = batch(func(key []byte) *kvv1.Operation {
		return &kvv1.Operation{Operation: &kvv1.Operation_Get{Get: &kvv1.GetRequest{Key: key}}}
	}, client.GetOp)
	putAll.grpc, putAll.client = batch(func(key []byte) *kvv1.Operation {
		return &kvv1.Operation{Operation: &kvv1.Operation_Put{Put: &kvv1.PutRequest{Key: key, Value: value}}}
	}, func(key string) client.Operation { return client.PutOp(key, value) })
	return []apiOperation{
		{
			name: "get", resp: "GET " + key, method: http.MethodGet, path: "/v1/keys/" + key,
			grpc:   func() error { return errorOf(c.kv.Get(ctx, &kvv1.GetRequest{Key: []byte(key)})) },
			client: func() error { return errorOf(c.client.Get(ctx, key)) },
		},
		{
			name: "put", resp: "SET " + key + " <v>", method: http.MethodPut, path: "/v1/keys/" + key, body: string(value),
			grpc:   func() error { return errorOf(c.kv.Put(ctx, &kvv1.PutRequest{Key: []byte(key), Value: value})) },
			client: func() error { return errorOf(c.client.Put(ctx, key, value)) },
		},
		getAll, putAll,
		{
			name: "list the keys", resp: "KEYS k:*", method: http.MethodGet, path: "/v1/keys?prefix=k:&limit=1000",
			grpc: func() error { return c.scan(ctx) }, client: func() error { return c.scanWithClient(ctx) },
		},
		{
			name: "get a document", resp: "JSON.GET " + document, method: http.MethodGet, path: "/v1/documents/" + document,
			grpc: func() error {
				return errorOf(c.documents.GetDocument(ctx, &kvv1.GetDocumentRequest{Key: []byte(document)}))
			},
			client: func() error { return errorOf(c.client.GetDocument(ctx, document, "", new(any))) },
		},
		{
			name: "search, ten hits", resp: "FT.SEARCH items @kind:{bike}",
			method: http.MethodPost, path: "/v1/indexes/items/search", body: `{"query":"@kind:{bike}"}`,
			grpc: func() error {
				return errorOf(c.indexes.Search(ctx, &kvv1.SearchRequest{Index: "items", Search: &kvv1.Search{Query: "@kind:{bike}"}}))
			},
			client: func() error {
				_, _, err := c.client.Search(ctx, "items", client.Search{Query: "@kind:{bike}"})
				return err
			},
		},
	}
}

func (c apiClients) scan(ctx context.Context) error {
	stream, err := c.kv.Scan(ctx, &kvv1.ScanRequest{Prefix: []byte("k:")})
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		continue
	}
	return stream.Err()
}

func (c apiClients) scanWithClient(ctx context.Context) error {
	for _, err := range c.client.Scan(ctx, "k:") {
		if err != nil {
			return err
		}
	}
	return nil
}

// request sends the HTTP form of an operation.
func (c apiClients) request(ctx context.Context, op apiOperation) error {
	request, err := http.NewRequestWithContext(ctx, op.method, c.base+op.path, strings.NewReader(op.body))
	if err != nil {
		return err
	}
	if op.method == http.MethodPost {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", op.method, op.path, response.Status)
	}
	return errorOf(io.Copy(io.Discard, response.Body))
}

// measureInterfaces compares the node's CPU time for HTTP, gRPC and the Go client with that for RESP.
func (w *widthRun) measureInterfaces(ctx context.Context) error {
	clients, err := newAPIClients(w.node.nodes()[0].HTTP)
	if err != nil {
		return err
	}
	defer clients.client.Close()
	for _, size := range apiSuite.Sizes {
		in := apiSuite.Draw(size, w.seed)
		session, err := in.Open(ctx, w.node.addresses()[0])
		if err != nil {
			return err
		}
		for _, op := range clients.operations(ctx, in.Size) {
			compare := func(mode string, call func() error) {
				row := widthRow{Suite: interfacesSuite, Case: op.name, Size: in.String(), Mode: mode}
				load := &cpuLoad{server: w.node, clients: width.Clients, calls: 1, step: func(int) error { return call() }}
				w.fail(row.String(), w.compare(ctx, row, load, sessionLoad(w.node, session, op.resp, 1)))
			}
			if !w.selects(interfacesSuite, op.name) {
				continue
			}
			if op.method != "" {
				compare("HTTP", func() error { return clients.request(ctx, op) })
			}
			compare("gRPC", op.grpc)
			compare("Go client", op.client)
		}
		session.Close()
	}
	return nil
}
