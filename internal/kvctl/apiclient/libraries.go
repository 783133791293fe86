package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Libraries returns the cluster's function libraries. stale allows a node that may be behind to answer.
func (c *Client) Libraries(ctx context.Context, stale bool) ([]httpapi.LibraryJSON, error) {
	path := "/v1/functions"
	if stale {
		path += "?consistency=any"
	}
	response, err := c.Do(ctx, http.MethodGet, path, nil)
	if IsUnknownRoute(err) && c.At.IsZero() {
		return c.librariesOfOldNode(ctx)
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body httpapi.LibrariesJSON
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Libraries, err
}

func (c *Client) librariesOfOldNode(ctx context.Context) (libraries []httpapi.LibraryJSON, _ error) {
	conn, err := c.DialRedis(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	reply, err := conn.Do(ctx, "FUNCTION", "DUMP")
	if refusal, ok := errors.AsType[respclient.ServerError](err); ok && refusal.Prefix() == "ERR" { // the cluster has no functions yet
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var codes [][]byte
	valid := rdb.VerifyChecksum(reply.Text)
	if valid {
		codes, valid = rdb.ReadLibraries(reply.Text)
	}
	if !valid {
		return nil, errors.New("the reply to FUNCTION DUMP is corrupt")
	}
	for _, code := range codes {
		libraries = append(libraries, httpapi.NewLibraryJSON(rdb.LibraryEntry(code).Key, code))
	}
	return libraries, nil
}
