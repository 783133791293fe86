package apiclient

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// Libraries returns the cluster's function libraries. stale allows a node that may be behind to answer.
func (c *Client) Libraries(ctx context.Context, stale bool) ([]httpapi.LibraryJSON, error) {
	path := "/v1/functions"
	if stale {
		path += "?consistency=any"
	}
	response, err := c.Do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body httpapi.LibrariesJSON
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Libraries, err
}
