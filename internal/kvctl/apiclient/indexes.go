package apiclient

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Indexes returns the search indexes of the client's database. stale allows a node that may be behind to answer.
func (c *Client) Indexes(ctx context.Context, stale bool) (all []schema.Declaration, _ error) {
	path := "/v1/indexes"
	if stale {
		path += "?consistency=any"
	}
	response, err := c.Do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var body httpapi.IndexesJSON
	err = json.NewDecoder(response.Body).Decode(&body)
	for _, x := range body.Indexes {
		all = append(all, x.Declaration(c.Database))
	}
	return all, err
}
