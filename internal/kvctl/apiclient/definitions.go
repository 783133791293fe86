package apiclient

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Indexes returns the search indexes of the client's database. stale allows a node that may be behind to answer.
func (c *Client) Indexes(ctx context.Context, stale bool) (all []schema.Declaration, _ error) {
	var body httpapi.IndexesJSON
	err := c.readJSON(ctx, "/v1/indexes"+consistency(stale), &body)
	for _, x := range body.Indexes {
		all = append(all, x.Declaration(c.Database))
	}
	return all, err
}

// Libraries returns the cluster's function libraries. stale allows a node that may be behind to answer.
func (c *Client) Libraries(ctx context.Context, stale bool) ([]httpapi.LibraryJSON, error) {
	var body httpapi.LibrariesJSON
	err := c.readJSON(ctx, "/v1/functions"+consistency(stale), &body)
	return body.Libraries, err
}

// consistency returns the query that allows a stale answer, or "".
func consistency(stale bool) string {
	if stale {
		return "?consistency=any"
	}
	return ""
}
